package server

import (
	"slices"
	"strconv"
)

// dramatiq drops a job's result and its successor if it cannot store them, and does everything else with one script. On a
// full cluster its polls pass the popGate like blocking pops, and all that a polling process sends counts as a worker's.

// The arguments of the command that runs the script. A poll has one more, which says how many jobs it wants.
const (
	dispatchKeys      = 2
	dispatchNamespace = 3
	dispatchAction    = 4
	dispatchQueue     = 6
	dispatchProcess   = 7
	dispatchArgs      = 12
)

// processIDBytes is the length of the UUID with which a process names itself.
const processIDBytes = 36

// isDispatch reports whether a command has the form of dramatiq's script.
func isDispatch(r *row, args [][]byte) bool {
	return len(args) > dispatchArgs && runsLua(r) && string(args[dispatchKeys]) == "1" && len(args[dispatchProcess]) == processIDBytes
}

// noteDispatch learns from a command for which isDispatch, and returns the arguments with which it is to run.
func (c *sender) noteDispatch(args [][]byte, exists func(key []byte) bool) [][]byte {
	process := string(args[dispatchProcess])
	if string(args[dispatchAction]) != "fetch" {
		c.signed = c.signed || c.srv.workers.has(process)
		return args
	}
	c.srv.workers.touch(process) // the next step of a pipeline looks like a new job, and may come on a new connection
	wanted, _ := strconv.Atoi(string(args[dispatchArgs]))
	if wanted < 1 || !c.srv.scarce() || ends(args[dispatchQueue], ".DQ") { // delayed jobs are only moved
		return args
	}
	jobs := "0" // a poll cannot wait for its turn, since it is also the heartbeat
	if exists(slices.Concat(args[dispatchNamespace], []byte(":"), args[dispatchQueue])) && c.srv.popGate.admits(func() bool { return true }) {
		jobs = "1"
	}
	return slices.Concat(args[:dispatchArgs], [][]byte{[]byte(jobs)}, args[dispatchArgs+1:])
}
