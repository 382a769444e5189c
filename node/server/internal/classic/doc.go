// Package classic turns the requests of a classic port into a command's arguments: those
// of the classic dialect, whose requests and values have types, and those of simpledb's.
//
// A request is data from anybody: what cannot be understood gets an error reply, and the
// connection goes on.
package classic
