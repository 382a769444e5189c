// Package console is the page that people look after a cluster with, and what that page asks
// of its node.
//
// The page is a client like any other: each of its requests runs commands on a connection
// inside the process, as the user who has logged in. So users and their ACL rules decide
// everything, and this package has no permissions of its own.
package console
