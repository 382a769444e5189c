package model

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/trivetdb/trivet/node/queues/internal/wire"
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
func (q *Queue) History(ctx context.Context, do wire.Do) (History, error) {
	c := q.Open(ctx, wire.Conn{Do: do})
	defer c.Leave()
	return q.HistoryOver(c, HistorySpan)
}

func (q *Queue) HistoryOver(c *wire.Client, span time.Duration) (History, error) {
	h := History{Times: []int64{}}
	text, err := c.Text("QUEUE", "HISTORY", q.Library, q.Name, int(span.Seconds()))
	switch {
	case wire.Denied(err), err != nil && strings.HasPrefix(err.Error(), "ERR unknown"), err == nil && text == "":
		return h, nil
	case err != nil:
		return h, err
	}
	if err := json.Unmarshal([]byte(text), &h); err != nil {
		return h, fmt.Errorf("read the reply to QUEUE HISTORY: %w", err)
	}
	return h, nil
}

// SampleInterval is how often a Recorder's methods Discover and Sample are to be called.
const SampleInterval = 15 * time.Second

// HistorySpan is how far back a History goes.
const HistorySpan = time.Hour
