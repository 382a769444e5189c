// Package blocking builds the handlers of commands that wait for an element.
//
// A blocking command is one attempt, which replies null if there is nothing. Package fsm keeps the commands that
// wait, and has them try again.
package blocking
