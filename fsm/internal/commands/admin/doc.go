// Package admin has the commands that concern the cluster and no key: its settings, users and level, and PUBLISH.
//
// The node checks what it sends here. It also answers the commands that show users, since it knows the
// password from its flags.
package admin
