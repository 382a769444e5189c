//go:build redis

package redis

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// TestTrimsOfNodes trims streams of entries of all sizes as ~ allows it: as much goes as
// in Redis, whose nodes have up to 100 entries or 4096 bytes.
func TestTrimsOfNodes(t *testing.T) {
	r, st := startRedis(t), &state{State: fsm.NewStateAt(fsm.NewestLevel)}
	g := drawer{rand.New(rand.NewPCG(*seed, 0))}
	ms, trimmed := uint64(1), int64(0)
	for i := range 30_000 {
		if i%3000 == 0 {
			r.do("DEL", "s")
			st.do(t, []string{"DEL", "s"})
		}
		threshold := func() string {
			if g.IntN(2) == 0 {
				return fmt.Sprintf("MAXLEN ~ %d", g.IntN(800))
			}
			return fmt.Sprintf("MINID ~ %d", ms-min(ms, uint64(g.IntN(3000))))
		}
		limit := ""
		if g.IntN(2) == 0 {
			limit = fmt.Sprintf(" LIMIT %d", g.IntN(300))
		}
		var words []string
		switch g.IntN(200) {
		case 0:
			words = strings.Fields("XTRIM s " + threshold() + limit)
		case 1:
			words = strings.Fields("XADD s " + threshold() + limit)
		default:
			words = []string{"XADD", "s"}
		}
		if words[0] == "XADD" {
			ms += uint64(g.IntN(1 << (g.IntN(4) * g.IntN(10))))
			words = append(words, fmt.Sprintf("%d-%d", ms, i))
			size := 1 << (i / 3000) // of the values, in each stream others
			for range 1 + g.IntN(1+i%3) {
				words = append(words, g.pick("a", "a", "a", "name", "1", "-70000"), strings.Repeat(g.pick("x", "1", "9"), g.IntN(size+1)))
			}
		}
		want, got := r.do(words...), st.do(t, words)
		if got.Str != want.Str || got.Int != want.Int {
			t.Fatalf("seed %d, step %d, %.200q: got %+v, want %+v", *seed, i, words, got, want)
		}
		if words[0] == "XTRIM" {
			trimmed += got.Int
		}
		if want, got := r.do("XLEN", "s"), st.do(t, []string{"XLEN", "s"}); got.Int != want.Int {
			t.Fatalf("seed %d, step %d, %.200q: %d entries are left, want %d", *seed, i, words, got.Int, want.Int)
		}
	}
	if trimmed == 0 {
		t.Error("XTRIM has removed nothing")
	}
}

// sub is do with subcommands.
func (s *state) sub(t *testing.T, words ...string) resp.Value {
	t.Helper()
	if spec.Lookup(words[0]).Flags&spec.Container == 0 {
		return s.do(t, words)
	}
	return s.do(t, append([]string{words[0] + "|" + words[1]}, words[1:]...))
}

// TestTrimsWithReferences trims a stream of several nodes, of which a group has some entries pending.
func TestTrimsWithReferences(t *testing.T) {
	r, st := startRedis(t), &state{State: fsm.NewStateAt(fsm.NewestLevel)}
	d := drawer{rand.New(rand.NewPCG(*seed, 0))}
	both := func(format string, a ...any) int64 {
		words := strings.Fields(fmt.Sprintf(format, a...))
		want, got := r.do(words...), st.do(t, words)
		if got.IsError() || got.Int != want.Int {
			t.Fatalf("seed %d, %.200q: got %+v, want %+v", *seed, words, got, want)
		}
		return got.Int
	}
	for i := range 450 {
		both("XADD all %d f v", i+1)
	}
	both("XGROUP CREATE all g 0")
	both("XREADGROUP GROUP g c COUNT 420 STREAMS all >")
	trimmed := int64(0)
	for range 300 {
		both("COPY all s REPLACE")
		acked, percent := "1", d.IntN(120)
		for id := range 450 {
			if d.IntN(100) < percent {
				acked += " " + itoa(id)
			}
		}
		both("XACK s g %s", acked)
		threshold := itoa(d.IntN(460))
		trimmed += both("XTRIM s %s %s %s", d.pick("ACKED", "DELREF"), d.pick("MAXLEN", "MINID"),
			d.pick(threshold, "~ "+threshold, "~ "+threshold+" LIMIT "+itoa(d.IntN(400))))
	}
	if trimmed == 0 {
		t.Error("XTRIM has removed nothing")
	}
}
