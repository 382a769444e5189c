// Package errs has the error replies that several families of commands share, with Redis's exact text.
// trivet's own errors are in package spec.
package errs

import (
	"fmt"

	"github.com/trivetdb/trivet/resp"
)

// Errors of arguments and values.
var (
	Syntax     = resp.Err("ERR syntax error")
	WrongType  = resp.Err("WRONGTYPE Operation against a key holding the wrong kind of value")
	NotInteger = resp.Err("ERR value is not an integer or out of range")
	NotFloat   = resp.Err("ERR value is not a valid float")
	NaN        = resp.Err("ERR increment would produce NaN or Infinity")
	Overflow   = resp.Err("ERR increment or decrement would overflow")
	NoSuchKey  = resp.Err("ERR no such key")
	Cursor     = resp.Err("ERR invalid cursor")
	ExpireNX   = resp.Err("ERR NX and XX, GT or LT options at the same time are not compatible")
	Positive   = resp.Err("ERR value is out of range, must be positive")
	Range      = resp.Err("ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807")
	OutOfRange = resp.Err("ERR value is out of range")
	NumKeys    = resp.Err("ERR numkeys should be greater than 0")
	ManyKeys   = resp.Err("ERR Number of keys can't be greater than number of args")
	Count      = resp.Err("ERR count should be greater than 0")
	Int32      = resp.Err("ERR value is out of range, value must between -2147483648 and 2147483647")
	DBIndex    = resp.Err("ERR DB index is out of range")
	ExpireGTLT = resp.Err("ERR GT and LT options at the same time are not compatible")
	OOM        = resp.Err("OOM command not allowed when used memory > 'maxmemory'.")
	Limit      = resp.Err("ERR LIMIT can't be negative")
)

// Errors of blocking commands.
var (
	Timeout         = resp.Err("ERR timeout is not a float or out of range")
	TimeoutNegative = resp.Err("ERR timeout is negative")
	TimeoutRange    = resp.Err("ERR timeout is out of range")
)

// Arity is the error for a wrong number of arguments.
func Arity(name string) resp.Value {
	return resp.Err(fmt.Sprintf("ERR wrong number of arguments for '%s' command", name))
}

// ExpireTime is the error for a deadline that is out of range.
func ExpireTime(name string) resp.Value {
	return resp.Err(fmt.Sprintf("ERR invalid expire time in '%s' command", name))
}

// Unsupported is the error for an unknown option of EXPIRE.
func Unsupported(option []byte) resp.Value {
	return resp.Err(fmt.Sprintf("ERR Unsupported option %s", option))
}

// SubcommandArgs is the error for wrong arguments of a subcommand. Name is as the
// client wrote it.
func SubcommandArgs(container string, name []byte) resp.Value {
	return resp.Err("ERR unknown subcommand or wrong number of arguments for '" + string(name) + "'. Try " + container + " HELP.")
}
