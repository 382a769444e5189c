// Package simpledb has the commands of classic ports: those of simpledb's dialect, and the six of the classic
// protocol. They are answered as their own servers do, and hide the Redis commands of the same names.
package simpledb
