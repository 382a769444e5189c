package fsm_test

import (
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
)

func checksumOf(s *fsm.State, replies ...resp.Value) uint64 {
	sum, _ := s.Checksum([]fsm.Result{{Replies: replies}})
	return sum
}

// Different replies have different checksums, and a snapshot changes none of them.
func TestChecksumOfReplies(t *testing.T) {
	long := strings.Repeat("x", 2*fsm.HashChunk)
	a, b := resp.Str("a"), resp.Str("b")
	s, seen := fsm.NewState(), map[uint64]int{}
	for i, v := range []resp.Value{
		resp.Nil, {Kind: resp.NullArray}, resp.OK, resp.Str("OK"), resp.Err("OK"), resp.Text("OK"), resp.Str(""),
		resp.Err("ERR two\r\nlines"), resp.Int(0), resp.Int(1), resp.Str("1"), resp.Big("1"), resp.Float(1), resp.Float(1.5),
		resp.Truth(false), {Kind: resp.Bool, Int: 7}, resp.Str(long + "a"), resp.Str(long + "b"), resp.Str("a" + long),
		resp.List(), resp.List(a, b), resp.List(b, a), resp.List(resp.List(a), b), resp.List(resp.List(a, b)), resp.Strs("ab", ""),
		resp.Dict(a, b), resp.Couples(a, b), resp.Table(a, b), {Kind: resp.Set, Elems: []resp.Value{a, b}},
		resp.Dict(a), resp.Couples(a), resp.Table(a),
	} {
		sum := checksumOf(s, v)
		if j, ok := seen[sum]; ok {
			t.Errorf("replies %d and %d have the same checksum", j, i)
		}
		seen[sum] = i
		decoded, _, err := resp.ParseValue(v.Append(nil, resp.Canonical), resp.NoLimits)
		if err != nil {
			t.Fatal(err)
		}
		if checksumOf(s, decoded) != sum {
			t.Errorf("reply %d has another checksum after decoding", i)
		}
	}
	deferred, _ := s.Checksum([]fsm.Result{{Outcome: fsm.Deferred}})
	if superseded, _ := s.Checksum([]fsm.Result{{Outcome: fsm.Superseded}}); deferred == superseded {
		t.Error("the outcome is not part of the checksum")
	}
}

// The checksum is the same on the origin of a batch, on a node with clients that listen, and on
// one that has just loaded a snapshot, also when a batch is sent twice.
func TestChecksumOnEveryNode(t *testing.T) {
	t.Parallel()
	g := fsmtest.NewGenerator(t)
	plain, origin, loaded := fsmtest.New(t), fsmtest.New(t), fsmtest.New(t)
	plain.Checks, origin.Checks, loaded.Checks = false, false, false
	origin.State.Count(fsmtest.Origin)
	origin.State.Listen(true)
	origin.State.Track(true)
	origin.State.Flow(true)
	charged := 0
	var batch fsm.Batch
	for i := range random.Size(3000, 50000) {
		if i == 0 || g.IntN(10) > 0 {
			c := g.Row(spec.Read | spec.Write | spec.Logged)
			args, typed := g.Args(c)
			batch = fsm.Batch{Origin: fsmtest.Origin, Seq: batch.Seq + 1, Body: fsmtest.GroupOf(c, args, typed).Append(nil, g.IntN(3))}
		}
		if g.IntN(30) == 0 {
			loaded.State = fsmtest.Restored(t, loaded.State)
		}
		at := plain.State.Now() + int64(g.IntN(10))
		wantSum, wantSteps := plain.State.Checksum(plain.Entry(at, batch))
		charged += wantSteps
		for name, m := range map[string]*fsmtest.Machine{"origin": origin, "loaded": loaded} {
			if sum, steps := m.State.Checksum(m.Entry(at, batch)); sum != wantSum || steps != wantSteps {
				t.Fatalf("entry %d, %q: %s has %x and %d steps, want %x and %d", i, batch.Body, name, sum, steps, wantSum, wantSteps)
			}
		}
	}
	if charged == 0 {
		t.Error("no steps were reported")
	}
	results, err := plain.State.Skip(plain.Index+1, fsm.Entry{})
	if _, steps := plain.State.Checksum(results); err != nil || steps != 0 {
		t.Errorf("a skipped entry has %d steps, error %v", steps, err)
	}
}

func TestChecksumDoesNotAllocate(t *testing.T) {
	s := fsm.NewState()
	results := []fsm.Result{{Replies: []resp.Value{resp.OK, limits.ErrWork, resp.Float(0.1), resp.Dict(resp.Str(fsmtest.Value64)), resp.Int(3)}}}
	if n := testing.AllocsPerRun(10, func() { s.Checksum(results) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}
