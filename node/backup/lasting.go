package backup

import "github.com/trivetdb/trivet/fsm"

// Lasting is fsm.Frozen.Lasting, but 0 if all of that looks like the bookkeeping of idle workers.
func Lasting(view *fsm.Frozen, isBookkeeping func(key string) bool) int64 {
	const most = 100_000 // keys to look at
	bytes := view.Lasting()
	if bytes == 0 || bytes > 1<<20 || view.Keys() > most {
		return bytes
	}
	for key := range view.LastingKeys {
		if !isBookkeeping(key) {
			return bytes
		}
	}
	return 0
}
