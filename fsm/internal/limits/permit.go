package limits

import (
	"strconv"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// A Permit is what a node has decided for a group; see the fields of fsm.Group.
type Permit struct {
	Worker, Reserve, Holds bool

	// These are for package level5.
	Starts    bool // the group is among the first of its connection
	Neighbour bool // it comes from a worker's machine
}

// Screen returns a Rejection if a command that is not part of a transaction is sure to get one, else nil.
func (s *Shortage) Screen(g Gauges, c *spec.Row, args [][]byte, p Permit) (why any) {
	if !p.turnsAway(c, args) {
		return nil
	}
	return Rejection{Reply: s.Refusal(g), Jobs: Enqueued(c, args)}
}

// turnsAway reports whether a shortage refuses a command without running it.
func (p Permit) turnsAway(c *spec.Row, args [][]byte) bool {
	permitted := p.Worker || p.Reserve && Enqueued(c, args) == 0
	return !permitted && Produces(c, args)
}

// mayGrow reports whether a request may use the reserve for other data than new jobs.
func (p Permit) mayGrow(a *Activity) bool {
	settles := !a.Stores && !a.Pins
	return p.Worker || p.Reserve || a.Moves() || settles
}

// leasesTooMuch reports whether a request has handed out jobs with the part of a reserve that is for claiming and finishing those that are out.
func (a *Activity) leasesTooMuch(used, reserve int64) bool { return a.Leases && used > reserve/8*5 }

// Judge returns a Rejection if the request that has just run must be rolled back, else nil. One that takes or settles a job is
// a worker's, whatever its permit says.
func (s *Shortage) Judge(g Gauges, a *Activity, p Permit) (why any) {
	if a.Added() > 0 && !p.Worker {
		return Rejection{Reply: s.Refusal(g), Jobs: a.Added()}
	}
	for i, base := range s.Base {
		r := Resource(i)
		judged := a.Stores || a.Writes && r == PinnedMemory
		if base == 0 || !judged || a.Growth(g, r) <= 0 {
			continue
		}
		used, reserve := g.Used(r)-base, r.Reserve(g, base)
		if r == PinnedMemory && a.leasesTooMuch(used, reserve) {
			return Rejection{Reply: r.refusal(g), Jobs: -a.Taken}
		}
		if !p.mayGrow(a) || used > reserve {
			return Rejection{Reply: r.refusal(g), Jobs: a.Added(), Bytes: a.Growth(g, r)}
		}
	}
	r := s.first()
	s.Queued = a.queued(s.Queued, a.Growth(g, r), g.Used(r)-s.Base[r])
	return nil
}

// queued returns how many of the used bytes of a reserve are jobs after the request. Only jobs that leave a list lower
// that, since a library may then keep the same job in a sorted set while it runs.
func (a *Activity) queued(before, growth, used int64) int64 {
	switch {
	case a.Added() > 0:
		before += max(growth, 0)
	case a.Popped:
		before += min(growth, 0)
	}
	return max(min(before, used), 0)
}

// first returns the resource in which Queued is measured.
func (s *Shortage) first() Resource {
	if s.Base[DiskSpace] != 0 {
		return DiskSpace
	}
	return PinnedMemory
}

// A Reserve is the space that a full cluster keeps for workers. The zero value says that the cluster is not full.
type Reserve struct {
	Size    int64   // in bytes
	Used    float64 // the part of it that is in use
	Queued  float64 // the part that waiting jobs use
	Refusal resp.Value
}

// Reserve returns the reserve of which most is in use.
func (s *Shortage) Reserve(g Gauges) (fullest Reserve) {
	for i, base := range s.Base {
		if base == 0 {
			continue
		}
		r := Resource(i)
		size := max(r.Reserve(g, base), 1)
		used := float64(g.Used(r)-base) / float64(size)
		if r == s.first() {
			fullest.Queued = float64(s.Queued) / float64(size)
		}
		if fullest.Size == 0 || used > fullest.Used {
			fullest.Size, fullest.Used, fullest.Refusal = size, used, r.refusal(g)
		}
	}
	return fullest
}

// Explain returns the reply to a request that was rolled back. If the group Holds, a refusal says what the request would have added.
func (p Permit) Explain(why any, reply resp.Value) resp.Value {
	if !p.Holds || !isRefusal(reply) {
		return reply
	}
	r, _ := why.(Rejection)
	return spec.ErrorID("held").Reply(r.Jobs, r.Bytes, reply.Str)
}

// IsExplained reports whether Explain has added to a reply.
func IsExplained(v resp.Value) bool { return spec.ErrorID("held").Matches(v) }

func isRefusal(v resp.Value) bool {
	for _, id := range [...]spec.ErrorID{"disk-full", "disk-behind", "pinned-memory", "queue-full", "database-full"} {
		if id.Matches(v) {
			return true
		}
	}
	return false
}

// Refused is the inverse of Explain. It reports whether a reply is a refusal at all.
func Refused(v resp.Value) (r Rejection, ok bool) {
	r.Reply = v
	if parts := spec.ErrorID("held").Parts(v); parts != nil {
		r.Jobs, _ = strconv.Atoi(parts[0])
		r.Bytes, _ = strconv.ParseInt(parts[1], 10, 64)
		r.Reply = resp.Err(parts[2])
	}
	return r, isRefusal(r.Reply)
}
