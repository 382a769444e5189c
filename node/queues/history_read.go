package queues

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"
)

// A History is the recent past of a queue, as the node that was asked has sampled it. Each series
// has a value for each of Times, nil where the node has none. A whole series is nil if the library
// does not track it, or the user may not read it.
type History struct {
	Times   []int64    `json:"times"` // Unix seconds, oldest first
	Waiting []*float64 `json:"waiting"`
	Running []*float64 `json:"running"`
	Delayed []*float64 `json:"delayed"`
	Failed  []*float64 `json:"failed"`
	In      []*float64 `json:"in"` // jobs per second, as in Queue
	Out     []*float64 `json:"out"`
}

// History asks the server for the queue's last hour. The result has no samples if the server has
// none that the user may see, or is one that keeps no history.
func (q *Queue) History(ctx context.Context, do Do) (History, error) {
	c := q.open(ctx, Conn{Do: do})
	defer c.leave()
	return q.history(c, historySpan)
}

func (q *Queue) history(c *client, span time.Duration) (History, error) {
	h := History{Times: []int64{}}
	text, err := c.text("QUEUE", "HISTORY", q.Library, q.Name, int(span.Seconds()))
	switch {
	case denied(err), err != nil && strings.HasPrefix(err.Error(), "ERR unknown"), err == nil && text == "":
		return h, nil
	case err != nil:
		return h, err
	}
	if err := json.Unmarshal([]byte(text), &h); err != nil {
		return h, fmt.Errorf("read the reply to QUEUE HISTORY: %w", err)
	}
	return h, nil
}

// drainWindow is how far back the estimate of Drain looks. It is the window of In and Out too.
const drainWindow = time.Minute

// estimateDrain sets Drain from the other numbers.
func (q *Queue) estimateDrain(c *client) {
	if q.Waiting == nil {
		return
	}
	if *q.Waiting == 0 {
		q.Drain = new(float64)
		return
	}
	if q.Paused != nil && *q.Paused || q.Workers != nil && *q.Workers == 0 && q.library != nil && q.library.ids {
		return
	}
	h, _ := q.history(c, drainWindow) // without it, the rates decide
	rate := h.fallRate(float64(*q.Waiting), time.Now())
	if rate == 0 && q.In != nil && q.Out != nil {
		rate = *q.Out - *q.In
	}
	if rate > 0 {
		seconds := float64(*q.Waiting) / rate
		q.Drain = &seconds
	}
}

// fallRate returns by how many jobs per second the backlog has shrunk since its peak, or 0.
// Unlike Out minus In, that is right soon after a burst of jobs, and works for streams and for
// queues that are spread over several keys.
func (h History) fallRate(waiting float64, now time.Time) float64 {
	peak, at := waiting, int64(0)
	for i, n := range h.Waiting {
		if n != nil && *n >= peak && i < len(h.Times) {
			peak, at = *n, h.Times[i]
		}
	}
	// Times are whole seconds, by the node's clock, so a short interval says little.
	elapsed := now.Sub(time.Unix(at, 0))
	if elapsed < SampleInterval/3 {
		return 0
	}
	return (peak - waiting) / elapsed.Seconds()
}
