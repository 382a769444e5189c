package model

import (
	"errors"

	"github.com/trivetdb/trivet/node/queues/internal/message"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// markRefused notes which of its state's actions cannot work for a job, so that they are not offered.
func (q *Queue) markRefused(e place.Element, j *Job) {
	for _, action := range q.Actions[j.State] {
		why := q.refusal(e, j.State, action)
		if why == "" {
			continue
		}
		if j.Refused == nil {
			j.Refused = map[Action]string{}
		}
		j.Refused[action] = why
	}
}

func (q *Queue) refusal(e place.Element, s State, action Action) string {
	p := q.Places[s]
	switch {
	case action == RunNow && e.After.Source < len(p) && p[e.After.Source].Held:
		return "it waits for other jobs"
	case q.Lib.Refuses != nil:
		return q.Lib.Refuses(e, action)
	case q.Lib.Requeue != nil && s != Waiting && action != Delete:
		_, why := q.Lib.Requeue(q, e)
		return why
	}
	return ""
}

// markEditable tries an edit that changes nothing, to learn whether the job's format allows one.
func (q *Queue) markEditable(c *wire.Client, e place.Element, j *Job) {
	if !q.Editable || j.State != Failed || j.Data == nil || j.Refused[Retry] != "" {
		return
	}
	_, err := q.Lib.Edit(c, q, e, string(j.Data))
	j.Editable = !errors.Is(err, message.ErrUnsupported)
}
