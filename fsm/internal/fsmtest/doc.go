// Package fsmtest is what the tests of the state machine share: a Machine that applies commands as a node
// does, a Generator of commands of every row, and sample data. Only tests import it. Since it imports package
// fsm, they are external ones (package list_test).
package fsmtest
