package workarounds

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/resp"
)

// dramatiq polls with a script that asks for thousands of jobs of any size. With a backlog on disk that exceeds the memory
// of a request each time, so the queue would never drain. And in a full cluster the poll cannot wait as a blocking pop
// does, since it is also the worker's heartbeat. So the node lowers the number of jobs that it asks for.

// The arguments of the command that runs the script.
const (
	dispatchKeys      = 2
	dispatchNamespace = 3
	dispatchAction    = 4
	dispatchQueue     = 6
	dispatchProcess   = 7
	dispatchWanted    = 12
)

// processIDBytes is the length of the UUID with which a process names itself.
const processIDBytes = 36

// IsPoll reports whether a command needs LimitPoll.
func IsPoll(c *fsm.Command, args [][]byte) bool {
	return len(args) > dispatchWanted && c.RunsScript() && string(args[dispatchKeys]) == "1" &&
		len(args[dispatchProcess]) == processIDBytes && string(args[dispatchAction]) == "fetch"
}

// A Reader runs a command on the node's own data. The arguments follow the command's name.
type Reader func(c *fsm.Command, args ...[]byte) resp.Value

// A Gate holds jobs back while the cluster or the database is full.
type Gate interface {
	Scarce() bool
	AdmitsPop(ready func() bool) bool
}

// LimitPoll returns the arguments with which a poll is to run.
func LimitPoll(args [][]byte, read Reader, gate Gate) [][]byte {
	wanted, _ := strconv.Atoi(string(args[dispatchWanted]))
	queue := dramatiqQueue{read, slices.Concat(args[dispatchNamespace], []byte(":"), args[dispatchQueue])}
	jobs := 0
	switch {
	case wanted < 1:
		return args
	case !gate.Scarce() || bytes.HasSuffix(queue.key, []byte(".DQ")): // delayed jobs are only moved
		jobs = queue.fitting(wanted)
	case gate.AdmitsPop(func() bool { return read(exists, queue.key).Int > 0 }):
		jobs = 1
	}
	if jobs == wanted {
		return args
	}
	return slices.Concat(args[:dispatchWanted], [][]byte{strconv.AppendInt(nil, int64(jobs), 10)}, args[dispatchWanted+1:])
}

// maxPollBytes is how much a poll gets, unless one job is larger. It asks for up to 8,000 delayed jobs of any size, and
// polls again at once if it got fewer.
const maxPollBytes = 8 << 20

var (
	exists      = fsm.Lookup("EXISTS")
	memoryUsage = fsm.Lookup("MEMORY|USAGE")
	lrange      = fsm.Lookup("LRANGE")
	hstrlen     = fsm.Lookup("HSTRLEN")
)

// A dramatiqQueue is a list of IDs, beside a hash with the jobs.
type dramatiqQueue struct {
	read Reader
	key  []byte
}

// fitting returns how many of the jobs that a poll wants fit into maxPollBytes, and at least 1.
func (q dramatiqQueue) fitting(wanted int) int {
	if wanted == 1 {
		return 1
	}
	jobs := slices.Concat(q.key, []byte(".msgs"))
	if q.read(memoryUsage, nil, jobs).Int <= maxPollBytes {
		return wanted
	}
	// Jobs that are not in the list yet do not count as fitting: the poll may first put back those of a dead worker.
	ids, size := q.read(lrange, q.key, []byte("0"), strconv.AppendInt(nil, int64(wanted-1), 10)).Elems, int64(0)
	for i, id := range ids {
		size += q.read(hstrlen, jobs, []byte(id.Str)).Int
		if size > maxPollBytes {
			return max(i, 1)
		}
	}
	return max(len(ids), 1)
}
