package limits

// A job that enqueues another, as a retry or a chain does, is lost if that is refused. Libraries send such a push on a
// connection that looks like a producer's, and only its address suggests a worker. So it may borrow space, after a wait.
// The debt is how many more bytes have been pushed during the shortage than workers have freed by emptying lists. While
// it is negative nobody waits. Producers on a worker's machine raise it, and are slowed down by it. They cannot take
// what a worker needs to go on, since the loans cover several thousand jobs, and are granted ever more slowly.

// The shortest and the longest wait of a push that finds a debt, in milliseconds. They decide nothing in the state.
const (
	shortestDelay = 1000
	longestDelay  = 20_000
)

// maxDebt is a quarter of the headroom, which leaves the workers' other writes their shares. Another number needs a new level.
func (s *Shortage) maxDebt(g Gauges) int64 {
	if base := s.Base[DiskSpace]; base != 0 {
		return DiskSpace.Headroom(g, base) / 4
	}
	return max(PinnedMemory.Headroom(g, 0)/4, 1)
}

// lends reports whether a request that has added jobs may stay, as a loan. Others cannot use up those of a worker's connection.
func (s *Shortage) lends(g Gauges, a *Activity, worker bool) bool {
	return a.Borrows && a.adds() && (worker || s.debt+a.owes(g) <= s.maxDebt(g))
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

// Delay returns for how many milliseconds a push must have waited before it borrows.
func (s *Shortage) Delay(g Gauges) int64 {
	if !s.Active() || s.debt < 0 {
		return 0
	}
	most := s.maxDebt(g)
	return shortestDelay + (longestDelay-shortestDelay)*min(s.debt, most)/most
}
