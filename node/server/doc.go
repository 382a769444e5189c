// Package server is the front of a node: it listens for Redis clients and for classic
// ones, reads their requests, decides where each command runs, and sends the replies.
// DESIGN.md has the decisions and their reasons.
//
// A [Server] holds the listeners and the command table. A session serves one connection in
// one goroutine. A [Backend], which the node implements, applies writes and answers reads;
// node/internal/backend defines it.
// What needs no session is in packages below this one: netio sends and reads ahead, pubsub
// and tracking know who is told of what, stats counts, classic and usage parse, and
// internal/operator and internal/info answer the commands of operators.
//
// The invariant: replies leave in the order of the requests, and the reply to a write never
// before the Backend has answered. If the Backend cannot tell what became of a write, the
// connection closes without a reply.
package server
