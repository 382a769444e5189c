package server

import (
	"slices"
	"strconv"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/server/internal/command"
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
func isDispatch(r *command.Row, args [][]byte) bool {
	return len(args) > dispatchArgs && r.RunsLua() && string(args[dispatchKeys]) == "1" && len(args[dispatchProcess]) == processIDBytes
}

// noteDispatch learns from a command for which isDispatch, and returns the arguments with which it is to run.
func (c *sender) noteDispatch(args [][]byte, data localData) [][]byte {
	process := string(args[dispatchProcess])
	if string(args[dispatchAction]) != "fetch" {
		c.signed = c.signed || c.srv.workers.has(process)
		return args
	}
	c.srv.workers.touch(process) // the next step of a pipeline looks like a new job, and may come on a new connection
	wanted, _ := strconv.Atoi(string(args[dispatchArgs]))
	queue := dramatiqQueue{data, slices.Concat(args[dispatchNamespace], []byte(":"), args[dispatchQueue])}
	jobs := 0
	switch {
	case wanted < 1:
		return args
	case !c.srv.scarce() || ends(queue.key, ".DQ"): // delayed jobs are only moved
		jobs = queue.fitting(wanted)
	case data.hasAny(queue.key) && c.srv.popGate.admits(func() bool { return true }): // a poll cannot wait for its turn, since it is also the heartbeat
		jobs = 1
	}
	if jobs == wanted {
		return args
	}
	return slices.Concat(args[:dispatchArgs], [][]byte{strconv.AppendInt(nil, int64(jobs), 10)}, args[dispatchArgs+1:])
}

// maxPollBytes is how much a poll gets, unless one job is larger. It asks for up to 8,000 delayed jobs of any size, and
// polls again at once if it got fewer.
const maxPollBytes = 8 << 20

var (
	memoryUsage = fsm.Lookup("MEMORY|USAGE")
	lrange      = fsm.Lookup("LRANGE")
	hstrlen     = fsm.Lookup("HSTRLEN")
)

// A dramatiqQueue is a list of IDs, beside a hash with the jobs.
type dramatiqQueue struct {
	data localData
	key  []byte
}

// fitting returns how many of the jobs that a poll wants fit into maxPollBytes, and at least 1.
func (q dramatiqQueue) fitting(wanted int) int {
	if wanted == 1 {
		return 1
	}
	jobs := slices.Concat(q.key, []byte(".msgs"))
	if q.data.read(memoryUsage, nil, jobs).Int <= maxPollBytes {
		return wanted
	}
	// Jobs that are not in the list yet do not count as fitting: the poll may first put back those of a dead worker.
	ids, bytes := q.data.read(lrange, q.key, []byte("0"), strconv.AppendInt(nil, int64(wanted-1), 10)).Elems, int64(0)
	for i, id := range ids {
		if bytes += q.data.read(hstrlen, jobs, []byte(id.Str)).Int; bytes > maxPollBytes {
			return max(i, 1)
		}
	}
	return max(len(ids), 1)
}
