package audit

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/test/random"
)

const (
	settle = 10 * time.Second // for the rounds after a start, and for a replacement
	// routine is long enough for the next routine digest and a replacement.
	routine = time.Minute + 2*settle
)

// reveal is a write whose reply is the value of the key.
var reveal = []string{"GETEX", "key"}

// Restarts, snapshots, lag, partitions and changes of the leader never cause a verdict or a
// dispute.
func TestEqualReplicasAreLeftAlone(t *testing.T) {
	r := random.New(t)
	for _, names := range []string{"a", "ab", "abc", "abcde"} {
		inCluster(t, names, func(c *cluster) {
			for range random.Size(60, 1000) {
				n := c.node(string(names[r.IntN(len(names))]))
				switch r.IntN(7) {
				case 0:
					c.start(n)
				case 1:
					c.do(func() {
						if leader := c.nodes[c.leader]; leader.state.Index() >= n.state.Index() {
							n.state = c.decode(c.encode(leader.state.Freeze()))
							n.auditor.Restored(n.state)
						}
					})
				case 2:
					c.do(func() { n.lagging = !n.lagging })
				case 3:
					c.do(func() { n.cut = !n.cut })
				case 4:
					c.do(func() { c.leader = n.name })
				case 5:
					c.do(func() { c.delay = time.Duration(r.IntN(300)) * time.Millisecond })
				case 6:
					time.Sleep(time.Duration(r.IntN(30)) * time.Second)
				}
				c.load(time.Duration(r.IntN(2000))*time.Millisecond, "INCR", "counter")
				c.expectDispute("")
			}
			c.do(func() {
				for _, n := range c.nodes {
					n.cut, n.lagging = false, false
					n.catchUp()
				}
			})
			time.Sleep(2 * routine)
			c.expect("", "value")
			if since := time.Since(time.Unix(c.status("a").Agreed, 0)); len(names) > 1 && since > routine {
				t.Errorf("%s: the last agreeing digest is %v old", names, since)
			}
		})
	}
}

// An idle cluster sends nothing between its digests, and a single node computes none.
func TestIdleCost(t *testing.T) {
	inCluster(t, "abc", func(c *cluster) {
		time.Sleep(settle)
		if c.status("b").Agreed == 0 {
			t.Error("no digest soon after the start")
		}
		before := locked(c, func() int { return c.calls })
		time.Sleep(40 * time.Second)
		if calls := locked(c, func() int { return c.calls }) - before; calls > 0 {
			t.Errorf("%d calls", calls)
		}
		time.Sleep(10 * time.Minute)
		if rounds := locked(c, func() int { return len(c.plans["b"]) }); rounds < 10 || rounds > 13 {
			t.Errorf("%d rounds in 11 minutes", rounds)
		}
	})
	inCluster(t, "a", func(c *cluster) {
		time.Sleep(time.Hour)
		if _, some := c.node("a").auditor.digester.newest(); some {
			t.Error("there was a round")
		}
	})
}

func TestExpensiveDigestsAreRare(t *testing.T) {
	p := planner{work: 5 * time.Second}
	for _, c := range []struct {
		ago         time.Duration
		wanted, due bool
	}{{490 * time.Second, false, false}, {510 * time.Second, false, true}, {40 * time.Second, true, false}, {60 * time.Second, true, true}} {
		p.finished = time.Now().Add(-c.ago)
		p.wanted.Store(c.wanted)
		if p.due(time.Minute, false) != c.due || p.due(time.Minute, true) != (c.due && c.wanted) {
			t.Errorf("%+v", c)
		}
	}
	p.wanted.Store(false)
	if p.finished = time.Now().Add(-5100 * time.Second); !p.due(time.Minute, true) {
		t.Error("data that do not change are never compared again")
	}
}

func TestWrongReplyIsFoundWithinSeconds(t *testing.T) {
	for _, name := range []string{"c", "a"} { // a follower, the leader
		inCluster(t, "abc", func(c *cluster) {
			time.Sleep(settle)
			n := c.node(name)
			c.corrupt(name, "key", "valuf")
			c.load(1200*time.Millisecond, reveal...)
			if !locked(c, func() bool { return n.quarantined && n.verdict != nil && c.leader != name }) {
				t.Errorf("%s is not quarantined, or still leads", name)
			}
			c.load(settle, reveal...)
			c.expect(name, "value")
			if got := get(c.decode(c.node(name).evidence), "key"); got != "valuf" || c.status(name).Evidence == 0 {
				t.Errorf("the evidence has %q; status %+v", got, c.status(name))
			}
		})
	}
}

func TestSilentDifferenceIsFoundByDigest(t *testing.T) {
	for name, pass := range map[string]func(*cluster){
		"idle": func(*cluster) { time.Sleep(routine) },
		"busy": func(c *cluster) { c.load(routine, "INCR", "counter") },
		"plans arrive late": func(c *cluster) {
			c.do(func() { c.delay = 300 * time.Millisecond })
			c.load(routine, "INCR", "counter")
		},
		"the load ends before the planned index": func(c *cluster) {
			c.start(c.node("c"))
			c.do(func() { c.delay = time.Millisecond })
			for locked(c, func() bool { _, ok := c.nodes["a"].auditor.digester.current(); return !ok }) {
				c.load(time.Millisecond, "INCR", "counter")
			}
			time.Sleep(settle)
		},
		"a member starts": func(c *cluster) {
			c.start(c.node("c"))
			time.Sleep(settle)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, "abc", func(c *cluster) {
				time.Sleep(settle)
				c.corrupt("b", "key", "valuf")
				pass(c)
				c.expect("b", "value")
			})
		})
	}
}

// Steps alone do not convict a node: they make the nodes compare digests.
func TestDifferentSteps(t *testing.T) {
	inCluster(t, "abc", func(c *cluster) {
		time.Sleep(settle)
		before := c.status("a").Agreed
		c.write("INCR", "counter")
		c.do(func() {
			l := c.nodes["b"].auditor.ledger
			l.mu.Lock()
			defer l.mu.Unlock()
			l.history.sums[l.history.covered.To].steps++
		})
		time.Sleep(settle)
		if c.expect("", "value"); c.status("a").Agreed == before {
			t.Error("no digest was compared")
		}
	})
}

// Nodes of an older version count as not knowing. The difference is found after the upgrade.
func TestUpgrade(t *testing.T) {
	inCluster(t, "abc", func(c *cluster) {
		upgrade := func(name string, old bool) {
			c.do(func() { c.nodes[name].old = old })
			c.start(c.node(name))
		}
		upgrade("b", true)
		upgrade("c", true)
		c.corrupt("b", "key", "valuf")
		time.Sleep(settle)
		c.expectDispute("")
		upgrade("b", false)
		time.Sleep(settle)
		c.expectDispute("ab")
		upgrade("c", false)
		time.Sleep(2 * settle)
		c.expect("b", "value")
	})
}

// Two of five are not a majority, even if they are the only others that answer.
func TestMajorityOfAllVoters(t *testing.T) {
	inCluster(t, "abcde", func(c *cluster) {
		time.Sleep(settle)
		c.do(func() { c.nodes["d"].cut, c.nodes["e"].cut = true, true })
		c.corrupt("c", "key", "valuf")
		c.load(routine, reveal...)
		c.expectDispute("abc")
		c.do(func() { c.nodes["d"].cut, c.nodes["e"].cut = false, false })
		time.Sleep(routine)
		c.expect("c", "value")
	})
}

func TestNonVoters(t *testing.T) {
	inCluster(t, "abc", func(c *cluster) { // is judged
		c.do(func() { c.members[1].Voter, c.members[2].Voter = false, false })
		c.corrupt("c", "key", "valuf")
		time.Sleep(2 * settle)
		c.expect("c", "value")
	})
	inCluster(t, "abc", func(c *cluster) { // is no witness
		c.do(func() { c.members[2].Voter = false })
		c.corrupt("b", "key", "valuf")
		time.Sleep(routine)
		c.expectDispute("abc")
	})
}

// Nodes that skip different entries are for --skip-entry's own check to stop.
func TestSkippedEntriesAreNotCompared(t *testing.T) {
	inCluster(t, "abc", func(c *cluster) {
		c.do(func() { c.nodes["b"].skip = c.log[len(c.log)-1].index + 1 })
		c.load(routine, "INCR", "counter")
		if c.expectDispute(""); len(c.node("b").state.Skipped()) != 1 {
			t.Error("nothing was skipped")
		}
	})
}

func TestAnswersOnlyForItself(t *testing.T) {
	inCluster(t, "ab", func(c *cluster) {
		q, _ := json.Marshal(request{To: "b0", Span: &span{0, 9}})
		for _, body := range [][]byte{q, []byte("{")} {
			if answer, err := c.node("b").auditor.Serve(t.Context(), body); err == nil {
				t.Errorf("%s was answered with %s", body, answer)
			}
		}
	})
}

// A node that gets the leader's snapshot during an inquiry is not convicted for its old copy.
func TestSnapshotVoidsInquiry(t *testing.T) {
	inCluster(t, "abc", func(c *cluster) {
		time.Sleep(settle)
		c.corrupt("b", "key", "valuf")
		c.do(func() { c.nodes["c"].lagging = true })
		c.load(1500*time.Millisecond, reveal...)
		c.do(func() {
			b := c.nodes["b"]
			b.state = c.decode(c.encode(c.nodes["a"].state.Freeze()))
			b.auditor.Restored(b.state)
			c.nodes["c"].lagging = false
			c.nodes["c"].catchUp()
		})
		time.Sleep(settle)
		c.expect("", "value")
	})
}

func TestTwoOfFiveAreReplacedInTurn(t *testing.T) {
	inCluster(t, "abcde", func(c *cluster) {
		c.corrupt("a", "key", "valuf")
		c.corrupt("d", "key", "valuf")
		c.load(3*settle, reveal...)
		if c.expect("ad", "value"); c.minVoters != 4 {
			t.Errorf("at one time there were %d voters", c.minVoters)
		}
	})
}

// Without a quorum among the others, a diverged node keeps its data and its vote. A restart
// lifts neither the quarantine nor replaces the evidence.
func TestWaitsForQuorum(t *testing.T) {
	inCluster(t, "abc", func(c *cluster) {
		time.Sleep(settle)
		b := c.node("b")
		c.do(func() { c.delay = 100 * time.Millisecond })
		c.corrupt("b", "key", "valuf")
		for !c.status("b").Diverged {
			c.load(time.Millisecond, reveal...)
		}
		c.do(func() { c.nodes["c"].cut = true })
		time.Sleep(routine)
		c.do(func() { b.state = c.decode(c.encode(c.nodes["a"].state.Freeze())) })
		c.start(b)
		if !locked(c, func() bool { return b.quarantined && !b.discarded }) {
			t.Error("b serves again, or has discarded its data")
		}
		c.do(func() { c.nodes["c"].cut = false })
		time.Sleep(2 * routine)
		if c.expect("b", "value"); get(c.decode(c.node("b").evidence), "key") != "valuf" {
			t.Error("the evidence was overwritten")
		}
	})
}

func TestRepeatedDivergenceWaits(t *testing.T) {
	inCluster(t, "abc", func(c *cluster) {
		for range 2 {
			c.corrupt("b", "key", "valuf")
			c.load(2*settle, reveal...)
		}
		time.Sleep(healPause - time.Minute)
		if !c.status("b").Diverged {
			t.Error("b was replaced twice in a row")
		}
		time.Sleep(time.Minute)
		c.expect("bb", "value")
	})
}

func TestFullDisk(t *testing.T) {
	inCluster(t, "abc", func(c *cluster) {
		c.do(func() { c.nodes["b"].full = true })
		c.corrupt("b", "key", "valuf")
		time.Sleep(2 * settle)
		c.expect("b", "value") // without verdict and evidence
		c.corrupt("c", "key", "valuf")
		time.Sleep(routine + time.Hour)
		if c.status("c").Evidence == 0 {
			t.Error("the evidence is gone")
		}
		c.do(func() { c.nodes["c"].full = true })
		if time.Sleep(settle); c.status("c").Evidence != 0 {
			t.Error("the evidence stays on a full disk")
		}
	})
}

func TestKeep(t *testing.T) {
	for _, test := range []struct {
		names, replaced string
		voters          int
	}{{"abc", "ac", 2}, {"ab", "a", 1}} {
		inCluster(t, test.names, func(c *cluster) {
			c.corrupt("a", "key", "of a")
			c.corrupt("b", "key", "of b")
			c.load(settle, reveal...)
			time.Sleep(time.Hour)
			c.expectDispute(test.names)
			if err := c.keep("a", "b"); err != nil {
				t.Fatal(err)
			}
			c.load(3*settle, reveal...)
			if c.expect(test.replaced, "of b"); c.minVoters != test.voters {
				t.Errorf("at one time there were %d voters", c.minVoters)
			}
			// The choice is over: from now on the majority decides again.
			if len(test.names) == 3 {
				c.corrupt("b", "key", "wrong")
				time.Sleep(routine)
				c.expect("abc", "of b")
			}
		})
	}
}

// In a dispute, two different copies that give the same reply do not outvote the third.
func TestDisputeIgnoresChecksums(t *testing.T) {
	inCluster(t, "abc", func(c *cluster) {
		c.write("SET", "other", "value")
		c.corrupt("a", "other", "of a")
		c.corrupt("b", "key", "of b")
		time.Sleep(settle)
		c.load(routine, reveal...)
		c.expectDispute("abc")
	})
}

func TestDigestEndsDispute(t *testing.T) {
	inCluster(t, "ab", func(c *cluster) {
		time.Sleep(settle)
		c.corrupt("b", "key", "valuf")
		c.write(reveal...)
		time.Sleep(settle)
		c.expectDispute("ab")
		c.write("SET", "key", "again")
		time.Sleep(routine)
		c.expect("", "again")
	})
}

// If all voters have diverged, one of them can be kept. Otherwise a diverged one cannot.
func TestKeepDiverged(t *testing.T) {
	inCluster(t, "abc", func(c *cluster) {
		c.corrupt("b", "key", "of b")
		convict := func(name string) {
			c.do(func() { c.nodes[name].verdict = []byte("{}") })
			c.start(c.node(name))
		}
		convict("b")
		if err := c.keep("a", "b"); err == nil || !strings.Contains(err.Error(), "has diverged") {
			t.Errorf("got %v", err)
		}
		convict("a")
		convict("c")
		time.Sleep(routine)
		if err := c.keep("a", "b"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(3 * settle)
		if c.expect("ac", "of b"); c.node("b").verdict != nil {
			t.Error("b's verdict is still stored")
		}
	})
}

func TestHistory(t *testing.T) {
	r := random.New(t)
	var h history
	h.reset(7)
	hashes := map[uint64]uint64{}
	for index := uint64(8); index < 3*historySize; index += 1 + uint64(r.IntN(3)) {
		hashes[index] = r.Uint64()
		h.add(index, checksum{replies: hashes[index]})
		if r.IntN(5000) > 0 {
			continue
		}
		from := r.Uint64N(index)
		asked := span{from, from + 1 + r.Uint64N(historySize)}
		got, sum := h.sum(asked)
		oldest := max(7, index-min(index, historySize-1))
		if want := (span{max(asked.From, oldest), min(asked.To, index)}); got != want && !(got.empty() && want.empty()) {
			t.Fatalf("at %d, %v became %v", index, asked, got)
		}
		for i := got.From + 1; i <= got.To; i++ {
			sum.replies -= hashes[i]
		}
		if sum.replies != 0 {
			t.Fatalf("at %d, the sum of %v is wrong", index, got)
		}
	}
}

// BenchmarkApplied measures what the audit adds to a SET of 64 bytes on one node.
func BenchmarkApplied(b *testing.B) {
	for name, size := range map[string]int{"1 SET an entry": 1, "64 SETs an entry": 64} {
		b.Run(name, func(b *testing.B) {
			e := entryOf(fsm.Origin{ID: 1, Life: 1}, 1, "SET", "key:000000000001", strings.Repeat("v", 64))
			e.Batches[0].Body = []byte(strings.Repeat(string(e.Batches[0].Body), size))
			s, data := fsm.NewStateAt(fsm.NewestLevel), e.Append(nil)
			results, err := s.Apply(1, e)
			if err != nil {
				b.Fatal(err)
			}
			a, err := New(Config{Store: &node{c: &cluster{}}})
			if err != nil {
				b.Fatal(err)
			}
			b.ReportAllocs()
			for index := uint64(1); b.Loop(); index++ {
				a.Applied(index, data, results, s)
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*size), "ns/set")
		})
	}
}
