// Package raw is the RESP client of tests that need control over each byte and each connection. It
// never retries, reconnects or follows a redirection. Other tests use go-redis.
//
// A [Conn] returns errors, for tests in which connections break. A [Client] fails the test instead.
// Both can read a reply as a value or as bytes, in any order, because reading a value consumes
// nothing beyond its end.
package raw
