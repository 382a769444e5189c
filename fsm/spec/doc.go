// Package spec is the table of all commands: a row has everything about a command except
// its code. COMMAND, permissions, arity errors, the documentation, metrics, redaction and
// what scripts may call are derived from it.
//
// To add a command, add a row to the file of its group, and its function to the table
// of package fsm, or of node/server where it needs the connection. [Row.Valid]
// rejects a row that lacks what its flags require. A row without a function makes every
// test fail.
//
// The package also has the catalogue of trivet's own errors; see [ErrorID].
package spec
