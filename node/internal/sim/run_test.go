package sim

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/node/internal/sim/safety"
	"github.com/trivetdb/trivet/node/internal/sim/virtual"
)

// A Result is what came of one seed.
type Result struct {
	Simulated  time.Duration // from the start of the nodes to the last check
	Leaders    int           // terms that had a leader
	Committed  int           // log entries
	Violations []string      // the first one counts; others may follow from it
}

// A workload is what some clients do, and what they must see.
type workload interface {
	// work runs a client until ctx ends.
	work(ctx context.Context, c *client)
	// check runs when the cluster has recovered and the other clients have stopped.
	check(c *client)
}

const (
	// recoverWithin is how long a cluster may take to recover when the faults have ended. A node
	// that is stuck restarts itself after 30 s.
	recoverWithin = 90 * time.Second
	// healthyFor is how long clients go on after that.
	healthyFor = 2 * time.Second
)

// A run is one seed.
type run struct {
	*cluster
	rand      *rand.Rand
	nemesis   *nemesis
	workloads []workload
	healthy   atomic.Bool
	clients   int
}

// Run runs the scenario of a seed, and writes its trace. Call it in a bubble of testing/synctest;
// see virtual.Run.
func Run(seed uint64, out io.Writer) Result {
	random := rand.New(rand.NewPCG(seed, 0))
	return runScenario(seed, drawScenario(random), random, out)
}

func runScenario(seed uint64, s scenario, random *rand.Rand, out io.Writer) Result {
	r, trace := &run{rand: random}, newTrace(out)
	trace.add(kindRun, "", "seed %d: %+v", seed, s)

	ctx, stop := context.WithCancel(context.Background())
	r.cluster = &cluster{
		scenario: s, world: virtual.NewWorld(r.rand, s.World), trace: trace, ctx: ctx,
		checker: safety.New(func(text string) {
			if !s.Forgetful {
				trace.violate("%s", text)
			}
		}),
	}
	r.nemesis = &nemesis{cluster: r.cluster}
	votes := &ballots{checker: r.checker, asked: map[string]ballot{}}
	if s.Open {
		r.world.Net.Tap(votes.tap)
	}
	for range s.Nodes {
		r.add(true)
	}
	r.tasks.Go(func() { r.inspect(ctx) })
	r.tasks.Go(func() {
		select {
		case <-trace.violated:
			stop()
		case <-ctx.Done():
		}
	})

	r.play()
	if s.Open && s.Nodes > 1 && votes.count() == 0 && !trace.failed() {
		trace.violate("no vote was seen on the network: has the format of raft's messages changed?")
	}

	result := Result{Simulated: trace.now()}
	result.Leaders, result.Committed = r.checker.Progress()
	trace.add(kindRun, "", "the run ends")
	stop()
	r.tasks.Wait()
	r.world.Close()
	result.Violations = trace.violations
	return result
}

// play goes through the phases of a run. A violation ends r.ctx, and so each of them.
func (r *run) play() {
	if !r.scenario.ColdStart {
		r.await("form", r.whole)
	}
	stopClients := r.startClients()

	r.trace.add(kindRun, "", "faults begin")
	faulty, cancel := context.WithTimeout(r.ctx, r.scenario.FaultsFor)
	defer cancel()
	if r.scenario.Harmless {
		r.tasks.Go(func() { r.undisturbed(faulty) })
	}
	r.nemesis.run(faulty, fork(r.rand))
	r.trace.add(kindRun, "", "all faults are over")

	r.await("recover", r.recovered)
	r.healthy.Store(true)
	sleep(r.ctx, healthyFor)
	stopClients()

	c := r.newClient()
	defer c.close()
	for _, w := range r.workloads {
		if !r.trace.failed() {
			w.check(c)
		}
	}
	r.await("converge", r.converged)
}

func (r *run) newClient() *client {
	r.clients++
	return &client{cluster: r.cluster, name: fmt.Sprint("c", r.clients), rand: fork(r.rand)}
}

func (r *run) startClients() (stop func()) {
	ctx, cancel := context.WithCancel(r.ctx)
	var working sync.WaitGroup
	start := func(w workload, clients int) {
		r.workloads = append(r.workloads, w)
		for range clients {
			c := r.newClient()
			working.Go(func() {
				defer c.close()
				w.work(ctx, c)
			})
		}
	}
	stop = func() {
		cancel()
		working.Wait()
	}
	if r.scenario.Forgetful {
		start(&ledger{}, 3)
		return stop
	}
	if slices.Contains(r.scenario.Faults, "copies") {
		start(originals{}, 1)
	}
	start(&registers{}, 2+r.rand.IntN(3))
	start(newJobs(&r.healthy), 1+r.rand.IntN(3))
	start(sessions{}, 1+r.rand.IntN(2))
	start(leases{&r.nemesis.clocks}, 1)
	start(times{&r.nemesis.clocks}, 1)
	if len(r.scenario.Hosts) > 0 {
		b := newBacklog()
		if !r.scenario.ColdStart {
			c := r.newClient()
			b.fill(c)
			c.close()
		}
		start(b, 1)
	}
	return stop
}

// recovered returns nil if the cluster is whole and accepts a write. It restarts members that an
// operator has removed, which otherwise stay out.
func (r *run) recovered(ctx context.Context) error {
	for _, m := range r.members() {
		if m.isRemoved() {
			m.end(stop, 0)
		}
	}
	if err := r.whole(ctx); err != nil {
		return err
	}
	c := r.newClient()
	defer c.close()
	if reply, result := c.do(command{"SET", "recovered", "yes"}); result != done {
		return fmt.Errorf("a write at %s gets the reply %s", c.node, show(reply))
	}
	return nil
}

// await waits until a condition returns nil.
func (r *run) await(verb string, condition func(context.Context) error) {
	for end := time.Now().Add(recoverWithin); sleep(r.ctx, 100*time.Millisecond); {
		err := condition(r.ctx)
		if err == nil {
			r.trace.add(kindRun, "", "the cluster has managed to %s", verb)
			return
		}
		if time.Now().After(end) {
			r.trace.violate("the cluster does not %s within %v: %v", verb, recoverWithin, err)
			return
		}
	}
}
