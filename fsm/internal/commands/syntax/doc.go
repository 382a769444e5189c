// Package syntax parses the arguments that several families of commands share, with the errors of Redis.
package syntax
