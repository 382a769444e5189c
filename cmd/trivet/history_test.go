package main

import (
	"strings"
	"testing"

	"github.com/trivetdb/trivet/node/queues"
)

func TestHistoryTable(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	err := historyTable(queues.History{
		Times:   []int64{0, 3000, 3120, 3240, 3360, 3590, 3600},
		Waiting: []*float64{new(9.0), new(0.0), new(1.0), nil, new(350.0), new(700.0), new(20.0)},
		In:      []*float64{nil, nil, nil, nil, nil, new(0.0), new(0.0)},
	}).Print(&out, false)
	want := "SERIES LATEST MIN MAX LAST HOUR waiting 20 0 700 ........................▁▂.▅.█ in/s 0 0 0 .............................▁"
	if got := strings.Join(strings.Fields(out.String()), " "); err != nil || got != want {
		t.Errorf("got %s, %v\nwant %s", got, err, want)
	}
}

func TestDrainColumn(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	if err := queuesTable([]queues.Queue{{Waiting: new(int64(5)), Drain: new(90.2)}}).Print(&out, false); err != nil || !strings.Contains(out.String(), "1m30s") {
		t.Errorf("%s, %v", out.String(), err)
	}
}
