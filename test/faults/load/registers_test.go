package load

import (
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/resp"
)

// TestUndecided has many writes without an answer, and then a read of what nobody wrote. On
// one register no search for an order ends, which must not pass. Clients spread them over so many
// registers that the read is found out.
func TestUndecided(t *testing.T) {
	for _, c := range []struct {
		key    func(*registers) string
		within time.Duration
		want   string
	}{
		{func(*registers) string { return "one" }, 10 * time.Millisecond, "was not decided"},
		{func(r *registers) string { return r.key(0) }, registerCheck, "is not linearizable"},
	} {
		r := newRegisters(&Load{began: time.Now()}).(*registers)
		key := ""
		for i := range int64(60) {
			key = c.key(r)
			r.note(&client{}, key, action{"set", 0, i + 1}, func() (resp.Value, error) { return resp.Value{}, errUnknown })
		}
		r.note(&client{}, key, action{verb: "get"}, func() (resp.Value, error) { return resp.Int(-1), nil })
		if errs := r.decide(c.within); len(errs) != 1 || !strings.Contains(errs[0].Error(), c.want) {
			t.Errorf("got %v, want that it %s", errs, c.want)
		}
	}
}
