// Package backend is the contract between a node and its server: the [Backend] that sessions call, its errors, and
// the types that describe a node. Both sides import it, so the parts of a node need not import the server.
//
// Package node/server publishes these types as aliases, so their fields and methods are promised.
package backend
