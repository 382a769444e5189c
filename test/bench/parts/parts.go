// Package parts finds out which parts of trivet's work take its processor time.
package parts

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/google/pprof/profile"

	"github.com/trivetdb/trivet/test/bench/load"
	"github.com/trivetdb/trivet/test/bench/peer"
	"github.com/trivetdb/trivet/test/bench/report"
)

// Works are those whose parts are measured.
var Works = []load.Work{
	{Name: "SET", Size: 64, Clients: 50, Pipeline: 1},
	{Name: "GET", Size: 64, Clients: 50, Pipeline: 1},
	{Name: "JOBS", Size: 64, Clients: 50, Pipeline: 1},
}

// A rule says that samples with all of these in their stack belong to a part. The first rule
// that fits counts. A word fits a function that contains it.
type rule struct {
	part  string
	words []string
}

const kernel = "yscall" // of syscall.Syscall and internal/runtime/syscall

var rules = []rule{
	{"garbage collection", []string{"runtime.gcBgMarkWorker"}},
	{"garbage collection", []string{"runtime.gcAssistAlloc"}},
	{"garbage collection", []string{"runtime.bgsweep"}},
	{"garbage collection", []string{"runtime.bgscavenge"}},
	{"clients: send, in the kernel", []string{"netio.(*Output)", kernel}},
	{"clients: receive, in the kernel", []string{"server.source.Read", kernel}},
	{"clients: parse, check, reply", []string{"server.(*session)"}},
	{"clients: delivery of pops", []string{"server/delivery"}},
	{"clients: who waits for what", []string{"node/internal/waiting"}},
	{"batches", []string{"node.(*proposer)"}},
	{"state: apply", []string{"node.(*machine)"}},
	{"log: write and sync, in the kernel", []string{"raft-wal", kernel}},
	{"log: write and sync, in the kernel", []string{"node/internal/store", kernel}},
	{"log: the rest", []string{"raft-wal"}},
	{"log: the rest", []string{"node/internal/store"}},
	{"between nodes: in the kernel", []string{"trivet/transport", kernel}},
	{"between nodes: in the kernel", []string{"raft.(*NetworkTransport)", kernel}},
	{"between nodes: encode and decode", []string{"msgpack"}},
	{"between nodes: encode and decode", []string{"trivet/transport"}},
	{"between nodes: encode and decode", []string{"node/internal/consensus/appends"}},
	{"raft", []string{"hashicorp/raft"}},
	{"entries", []string{"node.(*sequencer)"}},
	{"scheduler: sleep and wake threads, in the kernel", []string{"runtime.futex"}},
	{"scheduler: look for ready connections", []string{"runtime.netpoll"}},
	{"scheduler: the rest", []string{"runtime.schedule"}},
	{"scheduler: the rest", []string{"runtime.mcall"}},
	{"scheduler: the rest", []string{"runtime.mstart"}},
}

const others = "others"

// partOf returns the part of a stack.
func partOf(stack []string) string {
	for _, r := range rules {
		if !slices.ContainsFunc(r.words, func(word string) bool {
			return !slices.ContainsFunc(stack, func(f string) bool { return strings.Contains(f, word) })
		}) {
			return r.part
		}
	}
	return others
}

// shares returns how much of a profile each part has; the sum is 1.
func shares(p *profile.Profile) map[string]float64 {
	all, sum := map[string]float64{}, 0.0
	for _, s := range p.Sample {
		var stack []string
		for _, l := range s.Location {
			for _, line := range l.Line {
				stack = append(stack, line.Function.Name)
			}
		}
		n := float64(s.Value[len(s.Value)-1])
		all[partOf(stack)] += n
		sum += n
	}
	for part := range all {
		all[part] /= sum
	}
	return all
}

// Measure does some work at three nodes, and returns what a request costs the leader and a
// follower: the mean of both, since one of them gets its entries less often.
func Measure(ctx context.Context, m peer.Machine, w load.Work, d time.Duration) (*report.Parts, error) {
	s, err := peer.Trivet.Start(ctx, m)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	run, err := s.Target.Prepare(ctx, w, d)
	if err != nil {
		return nil, err
	}
	nodes := []int{s.Lead, (s.Lead + 1) % 3, (s.Lead + 2) % 3}
	before, err := spent(s, nodes)
	if err != nil {
		return nil, err
	}
	profiles := make([]*profile.Profile, len(nodes))
	faults := make([]error, len(nodes))
	var all sync.WaitGroup
	for i, node := range nodes {
		all.Go(func() { profiles[i], faults[i] = fetch(ctx, s.Profiles[node], d) })
	}
	result, err := run(ctx)
	all.Wait()
	after, failed := spent(s, nodes)
	if err = errors.Join(append(faults, err, failed)...); err != nil {
		return nil, err
	}
	parts := &report.Parts{Work: w, Nodes: []report.Node{{Micros: map[string]float64{}}, {Micros: map[string]float64{}}}}
	for i, alike := range []float64{1, 2, 2} {
		each, n := after[i].Since(before[i], alike*float64(result.Ops)), &parts.Nodes[min(i, 1)]
		n.Sleeps += each.Sleeps
		for part, share := range shares(profiles[i]) {
			n.Micros[part] += 1e6 * each.CPU * share
		}
	}
	return parts, nil
}

func spent(s *peer.Server, nodes []int) (all []peer.Spent, err error) {
	for _, node := range nodes {
		one, err := s.Processes[node].Spent()
		if err != nil {
			return nil, err
		}
		all = append(all, one)
	}
	return all, nil
}

// fetch takes a profile of a node for about that long.
func fetch(ctx context.Context, addr string, d time.Duration) (*profile.Profile, error) {
	url := fmt.Sprintf("http://%s/debug/pprof/profile?seconds=%d", addr, max(1, int(d.Seconds())))
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	answer, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	p, err := profile.Parse(answer.Body)
	if err != nil {
		return nil, fmt.Errorf("the profile at %s: %w", url, err)
	}
	return p, nil
}
