// Package blocking builds the handlers of commands that wait for an element.
//
// The state does not wait. A blocking command is one attempt, which replies null if there is nothing, and the
// node decides when to try again.
package blocking
