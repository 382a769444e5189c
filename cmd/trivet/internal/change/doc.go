// Package change gives the commands that change data one shape: look, plan, act, check.
//
// A command looks at its servers without changing them, and returns a Plan or refuses. Run prints the plan
// for a dry run, or carries it out. A result is printed only after it was observed, and Run returns nil only
// if all results were.
package change
