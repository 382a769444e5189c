package limits

// A job that enqueues another, as a retry or a chain does, may be lost if that is refused. Some libraries send such a push on
// a connection that looks like a producer's, and only its address suggests a worker. So it may borrow space, after a wait.
// The debt is how many more bytes have been pushed during the shortage than workers have freed by emptying lists. Producers
// on a worker's host raise it, but cannot take the part that is kept for a connection's first requests: a pool
// may open a connection for a retry, and pops on it afterwards.

// lends reports whether a request that has added jobs may stay, as a loan.
func (s *Shortage) lends(g Gauges, a *Activity, worker bool) bool {
	r, eighths := PinnedMemory, int64(loanShare)
	if s.Base[DiskSpace] != 0 {
		r = DiskSpace
	}
	if a.Starts {
		eighths = firstLoanShare
	}
	owed := min(s.debt+a.owes(g), g.Used(r)-s.Base[r]) // some jobs free their space when they finish, and not when they are taken
	return a.Borrows && a.adds() && (worker || owed <= part(r.Headroom(g, s.Base[r]), eighths))
}

func (a *Activity) adds() bool {
	return !a.moves() && (a.queued+a.filed > 0 || a.Borrows && a.noted > 0)
}

// owes returns what the request that has just run adds to the debt. Only jobs that leave a list repay it: Celery
// also takes each job out of a sorted set, which would count it twice.
func (a *Activity) owes(g Gauges) int64 {
	switch grown := g.Used(DiskSpace) - a.before[DiskSpace]; {
	case a.adds():
		return max(grown, 0)
	case a.popped:
		return min(grown, 0)
	}
	return 0
}
