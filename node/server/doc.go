// Package server is the front of a node: it listens for Redis clients and for classic
// ones, reads their requests, decides where each command runs, and sends the replies.
// DESIGN.md has a map of the parts, the decisions and their reasons.
//
// A [Server] joins the parts in the packages below this one. A session serves one connection in
// one goroutine. A [Backend], which the node implements, applies writes and answers reads;
// node/internal/backend defines it.
//
// The invariant: replies leave in the order of the requests, and the reply to a write never
// before the Backend has answered. If the Backend cannot tell what became of a write, the
// connection closes without a reply.
package server
