package model

import (
	"cmp"

	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// PausesAtServer reports whether it takes QUEUE PAUSE to pause a queue, because its library has no such operation.
func (q *Queue) PausesAtServer() bool { return !q.Lib.Pauses && !q.Lib.Polls && q.Key != "" }

// Inspect sets Paused and ReadOnly, and turns a plain list the way its workers read it.
// If only trivet could pause the queue, Paused stays nil on other servers.
func (q *Queue) Inspect(c *wire.Client) error {
	if inspect := q.Lib.Inspect; inspect != nil {
		if err := inspect(c, q); err != nil {
			return err
		}
	}
	if !q.PausesAtServer() {
		return nil
	}
	v, err := c.Call("QUEUE", "INFO", q.Key)
	if err != nil {
		return err
	}
	info := wire.Pairs(v)
	q.Paused = new(info["paused"] != nil)
	if q.Plain() && wire.Text(info["head"]) == "right" {
		q.Places = PlainPlaces(q.Key, place.Back)
	}
	return nil
}

// PauseAtServer pauses or resumes all keys at which the queue's jobs wait.
func (q *Queue) PauseAtServer(c *wire.Client, pause bool) error {
	command := []any{"QUEUE", "RESUME"}
	if pause {
		command[1] = "PAUSE"
	}
	for _, s := range q.Places[Waiting] {
		command = append(command, cmp.Or(s.Key, q.Key))
	}
	_, err := c.Call(command...)
	return err
}
