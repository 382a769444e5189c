// Package filelock lets the processes of a test run take turns.
package filelock
