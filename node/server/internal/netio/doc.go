// Package netio moves bytes between a session and its client's connection. [Output]
// sends replies and messages, and [ReadAhead] keeps the requests that a client sends before
// it reads the replies.
//
// The invariant: a session never waits for a client that does not read while the client
// waits for the session to read. And no client makes its node hold any number of bytes:
// who takes nothing for the write timeout is cut off.
package netio
