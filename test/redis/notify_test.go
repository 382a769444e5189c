//go:build redis

package redis

import (
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/transcript"
)

// TestNotifications runs the transcripts on a Redis and on a state, which must
// tell of the same events in the same order.
func TestNotifications(t *testing.T) {
	files, err := transcript.Load("../../fsm/testdata")
	if err != nil {
		t.Fatal(err)
	}
	r := startRedis(t)
	e := listen(t, r)
	for _, f := range files {
		t.Run(f.Name[strings.LastIndexByte(f.Name, '/')+1:], func(t *testing.T) {
			r.do("FLUSHALL")
			r.do("SELECT", "0")
			w, told := newTwin(t), 0
			e.events()
			_, err := f.Run(comparable, func(c transcript.Command) (resp.Value, error) {
				args := make([]string, 0, len(c.Args))
				for _, a := range c.Args {
					args = append(args, a.Str)
				}
				if row := rowOf(args); row == nil || row.Flags&spec.Local != 0 {
					return resp.Nil, nil
				}
				if c.DB != w.db {
					w.db = c.DB
					r.do("SELECT", itoa(w.db))
				}
				ok := !r.do(args...).IsError()
				w.do(args)
				got, want := steadyEvents(w.events(), ok), steadyEvents(e.events(), ok)
				if told += len(got); !slices.Equal(got, want) {
					t.Errorf("%s:\n%q, Redis tells\n%q", c.Text, got, want)
				}
				return resp.Nil, nil
			})
			if err != nil {
				t.Fatal(err)
			}
			t.Logf("%d events", told)
		})
	}
}
