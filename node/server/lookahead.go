package server

import (
	"sync"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/resp"
)

// A lookahead tells the state which keys the rest of a pipeline will read; see fsm.Request.Upcoming.
type lookahead struct {
	covered int64 // how many commands of the pipeline have been looked at
}

var keyLists = sync.Pool{New: func() any { return new(make([][]byte, 0, fsm.PrefetchWidth)) }}

// keys returns the keys of the commands that follow the one at a place in the pipeline, or nil if there is
// nothing new to look at. The caller passes the result to recycleKeys.
func (l *lookahead) keys(r *resp.Reader, place int64) *[][]byte {
	if place < l.covered || r == nil || r.Buffered() == 0 {
		return nil
	}
	keys := keyLists.Get().(*[][]byte)
	*keys = r.Upcoming(*keys)
	l.covered = place + 1 + int64(len(*keys))
	return keys
}

func recycleKeys(keys *[][]byte) {
	if keys != nil {
		clear(*keys)
		*keys = (*keys)[:0]
		keyLists.Put(keys)
	}
}
