//go:build faults

package faults

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/grammar"
	"github.com/trivetdb/trivet/test/raw"
)

// everything sends every command of this version to every node, again and again.
type everything struct {
	specs []*spec.Row
	words []*grammar.Generator // a node's each
	next  []int                // command of each node

	mu   sync.Mutex
	ran  map[string]int // by name, without an error
	sent int
}

func newEverything(seed uint64, nodes int) *everything {
	e := &everything{specs: drawnRows(), ran: map[string]int{}}
	for i := range nodes {
		e.words = append(e.words, grammar.New(seed, 2+2*i, serverCommands))
		e.next = append(e.next, i*len(e.specs)/nodes)
	}
	return e
}

// start begins, and returns what ends it.
func (e *everything) start(nodes []*cluster.Node) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wait sync.WaitGroup
	for i, n := range nodes {
		wait.Go(func() {
			for ctx.Err() == nil {
				e.send(n.Redis, e.draw(i))
				time.Sleep(10 * time.Millisecond)
			}
		})
	}
	return func() {
		cancel()
		wait.Wait()
	}
}

// draw draws some commands that make sense, for a connection to a node, and then the
// next one of all, which may change what the connection is for.
func (e *everything) draw(node int) [][]string {
	g := e.words[node]
	commands := [][]string{{"SELECT", g.Draw("own")}}
	atomic := g.IntN(5) == 0
	if atomic {
		commands = append(commands, []string{"MULTI"})
	}
	for range 1 + g.IntN(4) {
		commands = append(commands, g.Command())
	}
	if atomic {
		commands = append(commands, []string{"EXEC"})
	}
	s := e.specs[e.next[node]]
	e.next[node] = (e.next[node] + 1) % len(e.specs)
	return append(commands, fitting(s, g))
}

// fitting draws words that fit a command's arity, with keys where it has them.
func fitting(s *spec.Row, g *grammar.Generator) []string {
	words := strings.Split(s.Name, "|")
	n := s.Arity
	if n < 0 {
		n = g.IntN(4) - n
	}
	for len(words) < n {
		words = append(words, g.Draw([]string{"n", "m", "v", "k"}[g.IntN(4)]))
	}
	for _, at := range s.Keys.Of(len(words)) {
		words[at] = g.Draw("k")
	}
	return words
}

// send sends commands over a connection of their own. It does not wait long for the
// replies: some commands have none.
func (e *everything) send(addr string, commands [][]string) {
	conn, err := raw.Dial("tcp", addr, time.Second)
	if err != nil {
		return
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(500 * time.Millisecond))
	replies, _ := conn.Pipeline(commands...)
	for i, v := range replies {
		e.mu.Lock()
		e.sent++
		if !v.IsError() && v.Str != "QUEUED" {
			e.ran[strings.ToUpper(commands[i][0])]++
		}
		e.mu.Unlock()
	}
}

// report tells of commands that were sent in vain.
func (e *everything) report(t *testing.T) {
	t.Helper()
	var vain []string
	for _, s := range e.specs {
		if name, _, _ := strings.Cut(s.Name, "|"); e.ran[name] == 0 && !slices.Contains(vain, name) {
			vain = append(vain, name)
		}
	}
	t.Logf("%d commands of all kinds were answered; only errors from: %s", e.sent, strings.Join(vain, " "))
	if len(vain) > len(e.specs)/4 {
		t.Error("too many commands never ran without an error")
	}
}
