package cost

import "math"

// A Meter counts the steps of a command, a script or a transaction. The zero Meter allows none.
type Meter struct {
	left    int
	granted int // spent and left together
	source  Source
}

// A Source grants a meter its steps a portion at a time, and so gets to check on a long command.
type Source interface {
	// Grant is called when need more steps are about to be spent, and fewer are left. It returns
	// how many are left after those, or a negative number to refuse them.
	Grant(spent, need int) int
}

// New returns a meter that allows limit steps.
func New(limit int) Meter { return Meter{left: limit, granted: limit} }

// Unlimited returns a meter that allows everything.
func Unlimited() Meter { return New(math.MaxInt) }

// Renewing returns a meter that allows first steps, and then what the source grants.
func Renewing(first int, source Source) Meter { return Meter{first, first, source} }

// Spend takes n steps and reports whether they were left. If not, the meter is exhausted for good.
// A negative n exhausts it, too.
func (m *Meter) Spend(n int) bool {
	if n < 0 || n > m.left {
		return m.Renew(n)
	}
	m.left -= n
	return true
}

// Renew is Spend, but asks the source even if n steps are left. Without a source it fails.
func (m *Meter) Renew(n int) bool {
	if n >= 0 && m.left >= 0 && m.source != nil {
		spent := m.Spent()
		if left := m.source.Grant(spent, n); left >= 0 {
			m.left, m.granted = left, spent+n+left
			return true
		}
	}
	m.left = -1
	return false
}

// Renews reports whether the meter has a source.
func (m *Meter) Renews() bool { return m.source != nil }

// Left returns how many steps are left, or -1 if the meter is exhausted. A source may grant more.
func (m *Meter) Left() int { return m.left }

// AtOnce returns the most steps for work that is counted while it runs and charged afterwards,
// such as matching a pattern. Nobody can check on such work, so it never gets more than Limit.
func (m *Meter) AtOnce() int {
	if m.source != nil && m.left >= 0 {
		return Limit
	}
	return m.left
}

// Spent returns how many steps were spent. An exhausted meter has spent all that it was granted.
func (m *Meter) Spent() int { return m.granted - max(m.left, 0) }
