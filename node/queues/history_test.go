package queues

import (
	"context"
	"errors"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// listServer is a server with these lists in database 0, each of length 1.
func listServer(names *[]any, scans *int, scanTime time.Duration) Do {
	return func(_ context.Context, args ...any) (any, error) {
		switch args[0] {
		case "SELECT":
			return nil, errors.New("ERR DB index is out of range")
		case "DBSIZE", "LLEN":
			return int64(1), nil
		case "TYPE":
			return "list", nil
		case "SCAN":
			if args[len(args)-1] == "list" {
				*scans++
				time.Sleep(scanTime)
				return []any{"0", *names}, nil
			}
			return []any{"0", []any{}}, nil
		}
		return nil, nil
	}
}

func anything([]string) bool { return true }

func TestRecorderLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r Recorder
		names, scans := []any{"a"}, 0
		do := listServer(&names, &scans, 0)
		run := func(d time.Duration) {
			for range d / SampleInterval {
				r.Discover(t.Context(), do)
				r.Sample(t.Context(), do)
				time.Sleep(SampleInterval)
			}
		}
		run(2 * time.Hour)
		if n := len(r.queues[model.QueueID{Library: "list", Name: "a"}].samples); n != maxSamples {
			t.Errorf("%d samples are kept", n)
		}

		time.Sleep(time.Minute)
		run(SampleInterval)
		h := r.History(0, "list", "a", 2*time.Minute, anything)
		if n := len(h.Waiting); n < 3 || n > 8 || h.Waiting[n-3] == nil || h.Waiting[n-2] != nil || h.Waiting[n-1] == nil {
			t.Errorf("no gap before the last sample: %+v", h)
		}

		names = nil // as for an empty list
		run(model.HistorySpan / 2)
		if r.History(0, "list", "a", time.Minute, anything) == nil {
			t.Error("a list is forgotten as soon as it is empty")
		}
		run(model.HistorySpan)
		if len(r.queues) > 0 {
			t.Error("a list that is gone is never forgotten")
		}

		for round := range 5 {
			names = nil
			for i := range 200 {
				names = append(names, "list"+strconv.Itoa(200*round+i))
			}
			run(SampleInterval)
		}
		if len(r.queues) != maxRecorded || r.History(0, "list", "list999", time.Hour, anything) == nil {
			t.Errorf("%d queues are recorded, or the newest is missing", len(r.queues))
		}
	})
}

func TestPausedQueueDoesNotDrain(t *testing.T) {
	names, scans := []any{}, 0
	c := &wire.Client{Context: t.Context(), Conn: Conn{Do: listServer(&names, &scans, 0)}}
	for _, paused := range []bool{false, true} {
		q := Queue{Waiting: new(int64(10)), In: new(1.0), Out: new(3.0), Paused: &paused}
		if estimateDrain(&q, c); paused != (q.Drain == nil) || !paused && *q.Drain != 5 {
			t.Errorf("paused is %v, and Drain %v", paused, q.Drain)
		}
	}
}
