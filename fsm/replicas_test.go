package fsm_test

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/fsmtest"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
	"github.com/trivetdb/trivet/test/transcript"
)

// replicas are states that apply the same log but have different histories, as the
// nodes of a cluster do. Any difference in replies, charged steps, messages, size or encoding
// ends the test.
type replicas struct {
	t    *testing.T
	rand *rand.Rand

	steady    *fsm.State // only applies entries, so its undo windows are long
	decoded   *fsm.State // is replaced by its decoded copy at each restart
	disturbed *fsm.State // is frozen at random, serves reads, and has its node-local switches flipped
	evicted   *fsm.State // evicts everything after every command, and restarts from an image
	small     *fsm.State // has little memory, evicts and compacts in slices, and restarts from the canonical encoding
	pass      *fsm.Pass  // of small

	view      *fsm.Frozen // of disturbed, at the last verify
	smallView *fsm.Frozen
	viewBytes []byte

	index uint64
}

func newReplicas(t *testing.T, level uint64) *replicas {
	r := &replicas{t: t, rand: random.New(t), steady: fsm.NewStateAt(level), decoded: fsm.NewStateAt(level), disturbed: fsm.NewStateAt(level)}
	r.evicted, _ = evicting(level, 0)
	r.small, _ = evicting(level, 16<<10)
	return r
}

func (r *replicas) all() []*fsm.State {
	return []*fsm.State{r.steady, r.decoded, r.disturbed, r.evicted, r.small}
}

// prepare runs what only builds a test's data. Unless the run is long, no replica evicts before that is
// done: to load and evict a value for each of thousands of commands takes far longer than the test itself.
func (r *replicas) prepare(build func()) {
	if !random.Long {
		for _, s := range []*fsm.State{r.evicted, r.small} {
			e := &fsmtest.StoreOf(s).Keys.Eviction
			defer s.SetEviction(fsm.Eviction(*e))
			e.Memory = 1 << 30
		}
	}
	build()
}

// metered has a stand-in for each command, which replies with the command's reply and the
// steps that it charged, and from LevelBacklog on with their trace.
var metered = map[*fsm.Command]*fsm.Command{}

func init() {
	for _, c := range fsm.Commands() {
		if c == fsm.Lookup("LARGE|RUN") {
			metered[c] = c // Apply recognizes it by its address
			continue
		}
		row := *c.Row
		row.Name, row.Propagation = "METERED|"+c.Name, spec.Indirect
		metered[c] = &fsm.Command{Row: &row, Run: func(tx *fsm.Tx, args [][]byte) resp.Value {
			args[0] = []byte(c.Name)
			before, trace := tx.Meter.Spent(), &chargeTrace{tx: tx}
			if tx.Meter.Renews() && before == 0 {
				tx.Meter = cost.Renewing(0, trace)
				tx.Running(c.Row)
			}
			keys := &tx.Store().Keys
			retained, written := keys.Retained(), keys.Written()
			v := tx.Call(c, args)
			tx.Store().Measure()
			if tx.Meter.Renews() {
				trace.add(tx.Allocated())
			}
			if fsm.FeatureDiskAllowance.On(tx.Store().Level) {
				trace.add(keys.Retained() - retained)
				trace.add(keys.Written() - written)
			}
			return resp.Value{Kind: resp.Push, Elems: []resp.Value{v, resp.Int(int64(tx.Meter.Spent() - before)), resp.Int(trace.sum)}}
		}}
		exec.Table[row.Name] = metered[c]
	}
}

// A chargeTrace is a checksum of each single charge of a command, and of its memory. Limits are
// checked between charges, so their order and sizes matter, and not only their sum.
type chargeTrace struct {
	tx     *fsm.Tx
	grants int
	sum    int64
}

func (c *chargeTrace) add(n int) { c.sum = c.sum*1_000_003 + int64(n) }

func (c *chargeTrace) Grant(spent, need int) int {
	c.add(need)
	left := c.tx.Grant(spent, need)
	if !c.tx.InScript {
		return min(left, 0)
	}
	if c.grants++; c.grants&(c.grants-1) == 0 {
		m := &c.tx.Store().Machine
		held, values := m.Held()
		c.add(held + values + m.Building())
	}
	return min(left, c.grants)
}

// apply applies a group on all replicas and returns its replies, without the steps. What
// describes the group in a failure.
func (r *replicas) apply(at int64, db int, g *fsm.Group, what any) []resp.Value {
	r.t.Helper()
	r.disturb()
	r.index++
	body := g.Append(nil, db)
	var want fsm.Result
	var wantMessages []fsm.Message
	var wantSum uint64
	var wantSteps int
	for i, s := range r.all() {
		name := [...]string{"steady", "decoded", "disturbed", "evicted", "small"}[i]
		batch := fsm.Batch{Origin: fsmtest.Origin, Seq: r.index, Body: slices.Clone(body)}
		results, err := s.Apply(r.index, fsm.Entry{Time: at, Seed: r.index, Batches: []fsm.Batch{batch}})
		if err != nil {
			r.t.Fatalf("entry %d, %.200q: %v", r.index, what, err)
		}
		if !bytes.Equal(batch.Body, body) { // a node that replays its undo window would apply something else
			r.t.Fatalf("entry %d, %.200q: the entry was overwritten", r.index, what)
		}
		got, messages := results[0], s.TakeMessages()
		sum, steps := s.Checksum(results) // also has the steps of commands that failed
		if i == 0 {
			want, wantMessages, wantSum, wantSteps = got, messages, sum, steps
			continue
		}
		switch {
		case got.Outcome != want.Outcome || !slices.EqualFunc(got.Replies, want.Replies, sameValue):
			r.t.Fatalf("entry %d, %.200q: replies and steps differ\nsteady: %s\n%s: %s", r.index, what, brief(want.Replies), name, brief(got.Replies))
		case sum != wantSum || steps != wantSteps:
			r.t.Fatalf("entry %d, %.200q: the %s replica has checksum %x and %d steps, want %x and %d", r.index, what, name, sum, steps, wantSum, wantSteps)
		case !bytes.Equal(s.Effects().Bytes, r.steady.Effects().Bytes):
			r.t.Fatalf("entry %d, %.200q: the %s replica has the effects %.500q, want %.500q", r.index, what, name, s.Effects().Bytes, r.steady.Effects().Bytes)
		case !slices.Equal(messages, wantMessages):
			r.t.Fatalf("entry %d, %.200q: the %s replica publishes other messages", r.index, what, name)
		case s.Bytes() != r.steady.Bytes() || fsmtest.StoreOf(s).Keys.Pinned() != fsmtest.StoreOf(r.steady).Keys.Pinned():
			r.t.Fatalf("entry %d, %.200q: the %s replica counts %d bytes, %d pinned, want %d and %d", r.index, what, name, s.Bytes(), fsmtest.StoreOf(s).Keys.Pinned(), r.steady.Bytes(), fsmtest.StoreOf(r.steady).Keys.Pinned())
		}
	}
	replies := slices.Clone(want.Replies)
	for i, v := range replies {
		if v.Kind == resp.Push && len(v.Elems) > 0 {
			replies[i] = v.Elems[0]
		}
	}
	return replies
}

func sameValue(a, b resp.Value) bool {
	return a.Kind == b.Kind && a.Int == b.Int && a.Str == b.Str && slices.EqualFunc(a.Elems, b.Elems, sameValue)
}

// brief formats replies for a failure. It keeps the end, which has the steps.
func brief(replies []resp.Value) string {
	text := transcript.Format(resp.List(replies...))
	if len(text) > 600 {
		return text[:300] + " ... " + text[len(text)-300:]
	}
	return text
}

// disturb does to one replica what a node may do between any two entries.
func (r *replicas) disturb() {
	finish(r.evicted, r.evicted.NewPass(true, nil))
	if r.rand.IntN(8) == 0 {
		finish(r.evicted, r.evicted.NewStoringPass())
	}
	if r.pass == nil || r.small.Evict(r.pass, 1<<r.rand.IntN(14)) {
		third := r.rand.Uint64N(3)
		r.pass = r.small.NewPass(false, func(s *value.Segment) bool { return s.ID%3 == third })
		if r.rand.IntN(4) == 0 {
			r.pass = fsm.NewDefragmentingPass()
		}
	}

	s := r.disturbed
	heads := func() bool { return r.rand.IntN(2) == 0 }
	if heads() {
		s.Freeze()
	}
	s.Listen(heads())
	s.Track(heads())
	s.Flow(heads())
	s.Count([]fsm.Origin{{}, fsmtest.Origin}[r.rand.IntN(2)])
	if heads() {
		s.TakeSignals()
		s.TakeTouched()
		s.TakeFlows()
		s.TakeCalls()
		s.TakeRefusals()
		s.TakeDeleted()
	}
}

// write applies one command of any row, reads too.
func (r *replicas) write(at int64, db int, c *fsm.Command, args [][]byte, typed []bool) resp.Value {
	r.t.Helper()
	return r.apply(at, db, fsmtest.GroupOf(metered[c], args, typed), args)[0]
}

// do applies a command given in words, in database 0. It must succeed.
func (r *replicas) do(words ...string) resp.Value {
	r.t.Helper()
	v := r.write(r.steady.Now(), 0, fsm.Lookup(words[0]), fsmtest.Bulks(words...), nil)
	if v.IsError() {
		r.t.Fatalf("%.200q: %s", words, v.Str)
	}
	return v
}

// restart replaces replicas by their decoded copies.
func (r *replicas) restart() {
	r.t.Helper()
	snapshot := fsmtest.Encoded(r.t, r.decoded)
	s, err := fsm.Decode(bytes.NewReader(snapshot))
	switch r.decoded = s; r.rand.IntN(6) {
	case 0:
		r.evicted = throughImage(r.t, r.evicted)
	case 1:
		if err == nil {
			r.small, err = fsm.Eviction(fsmtest.StoreOf(r.small).Keys.Eviction).Decode(bytes.NewReader(snapshot), nil)
		}
	}
	if err != nil {
		r.t.Fatalf("after entry %d: %v", r.index, err)
	}
}

// verify compares the encodings and checks the invariants. It freezes all replicas.
func (r *replicas) verify() {
	r.t.Helper()
	if r.view != nil && !(bytes.Equal(fsmtest.EncodedView(r.t, r.view), r.viewBytes) && bytes.Equal(fsmtest.EncodedView(r.t, r.smallView), r.viewBytes)) {
		r.t.Fatalf("after entry %d: a frozen view has changed", r.index)
	}
	r.view, r.smallView = r.disturbed.Freeze(), r.small.Freeze()
	r.viewBytes = fsmtest.EncodedView(r.t, r.view)
	want := fingerprint(r.t, r.view)
	for i, s := range r.all() {
		if fingerprint(r.t, s.Freeze()) != want {
			r.t.Fatalf("after entry %d: the fingerprint of replica %d differs", r.index, i)
		}
		if !bytes.Equal(fsmtest.Encoded(r.t, s), r.viewBytes) {
			r.t.Fatalf("after entry %d: the encoding of replica %d differs", r.index, i)
		}
		if err := s.Check(); err != nil {
			r.t.Fatalf("after entry %d: %v", r.index, err)
		}
	}
}

// step is the player of transcripts: one replica restarts before each command.
func (r *replicas) step(c transcript.Command) resp.Value {
	r.restart()
	args, typed := fsmtest.ArgsOf(c)
	return r.write(c.At, c.DB, fsmtest.RowOf(c), args, typed)
}
