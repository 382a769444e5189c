// Package rewrite has the rewriters that several families share. A rewriter says what replicas get in place
// of a command that Redis 7.2 would not repeat exactly. Those of one family are beside its commands.
package rewrite
