package queues

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// nextRuns is the review that keeps a scheduler's future run out of a selection. Running it early would skip its time.
type nextRuns struct{ left int64 }

func (r *nextRuns) admit(_ *client, batch []element) ([]element, error) {
	others := slices.DeleteFunc(slices.Clone(batch), func(e element) bool {
		due, _ := strconv.ParseInt(e.text[strings.LastIndexByte(e.text, ':')+1:], 10, 64)
		return strings.HasPrefix(e.text, "repeat:") && due > time.Now().UnixMilli()
	})
	r.left += int64(len(batch) - len(others))
	return others, nil
}

func (r *nextRuns) conclude(_ *client, p *Plan) error {
	if r.left > 0 {
		p.warn("The next runs of schedulers stay (%s). Name one to run it now instead of at its time.", plural(r.left, "job"))
	}
	return nil
}
