//go:build hostile

// Package hostile sends three real nodes what is meant to stop them: requests that
// cost more than they look, a member's forged batches, strangers at every port. Each
// node may have 1 GiB, by a memory cgroup.
//
// No input may stop a node or leave the nodes' states unequal; who sent it gets an answer; and
// after all nodes were killed they serve again. No other client may wait for more than a second,
// except for an input that handles much data while work-limit has its default. Run, as root,
//
//	go test -v -timeout 2h -tags hostile ./test/hostile
//	go test -v -timeout 20m -tags hostile ./test/hostile -short
//	go test -v -tags hostile ./test/hostile -args -only 'LCS|SORT'
//
// The table at the end shows what each did. To add an input is to add a row to the
// table of its section.
package hostile

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/cluster"
)

var (
	only    = flag.String("only", "", "run only the inputs whose section and name match this `regexp`")
	longest = flag.Duration("wait", time.Second, "how long another client may wait")
)

// A group is inputs that are sent to the same three nodes.
type group struct {
	name     string
	flags    []string // of the nodes
	password string   // of the default user, as the flags have it
	capped   bool     // work-limit is at its minimum
	inputs   []input
}

// withCap returns the group with work-limit at its minimum.
func (g group) withCap() group {
	g.name, g.capped = g.name+" capped", true
	return g
}

// An input is what somebody sends who means harm, and what must come of it.
type input struct {
	name   string
	long   bool                                 // left out of a short run
	data   bool                                 // it handles much data, so it takes up to stall unless the group is capped
	setup  func(*scene)                         // makes what it needs
	send   func(*scene) (resp.Value, error)     // an error means that no reply came
	want   func(v resp.Value, err error) string // what is wrong with the reply, if anything
	within time.Duration                        // in which the reply must come; default patience
	also   func(*scene) error                   // what must hold afterwards
}

// patience is how long who sent an input waits for the reply.
const patience = 20 * time.Second

// stall is how long a request may take that runs until the default work-limit, on three nodes that
// share a small machine.
const stall = 15 * time.Minute

// What inputs want.

// refused wants an error, on a connection that lives.
func refused(v resp.Value, err error) string {
	if err == nil && !v.IsError() {
		return "it was carried out"
	}
	return answered(v, err)
}

// served wants an ordinary reply.
func served(v resp.Value, err error) string {
	if err == nil && v.IsError() {
		return "it was refused: " + v.Str
	}
	return answered(v, err)
}

// answered wants a reply, an error or not: the input is harmless once its cost is small.
func answered(_ resp.Value, err error) string {
	if err != nil {
		return fmt.Sprintf("no reply: %.300s", err)
	}
	return ""
}

// anything is for inputs that have no reply, or whose connection is to be closed.
func anything(resp.Value, error) string { return "" }

// A scene is an input with the nodes it is sent to.
type scene struct {
	*field
	t      *testing.T
	input  input
	at     *cluster.Node // a follower: the input goes here
	leader *cluster.Node
	to     *client // who sends it
}

// must has a command carried out that prepares an input.
func (s *scene) must(args ...string) {
	s.t.Helper()
	if v, err := s.to.do(time.Minute, args...); err != nil || v.IsError() {
		s.t.Fatalf("the input could not be prepared: %.60q: %.200s %v", args, v.Str, err)
	}
}

// ask sends one command, which is the input.
func (s *scene) ask(args ...string) (resp.Value, error) { return s.to.do(s.within(), args...) }

// stalls reports whether the input may keep everybody waiting.
func (s *scene) stalls() bool { return s.input.data && !s.capped }

func (s *scene) within() time.Duration {
	if s.stalls() {
		return stall
	}
	if s.input.within > 0 {
		return s.input.within
	}
	return patience
}

// ask makes an input of one command.
func ask(args ...string) func(*scene) (resp.Value, error) {
	return func(s *scene) (resp.Value, error) { return s.ask(args...) }
}

// eval makes an input of a script.
func eval(script string) func(*scene) (resp.Value, error) { return ask("EVAL", script, "0") }

var table report

func TestMain(m *testing.M) {
	status := cluster.Main(m, func(testing.TB) {})
	table.print(os.Stdout)
	os.Exit(status)
}

// TestHostile sends all inputs.
func TestHostile(t *testing.T) {
	pick, err := regexp.Compile(*only)
	if err != nil {
		t.Fatal(err)
	}
	for _, g := range groups {
		var inputs []input
		for _, in := range g.inputs {
			if pick.MatchString(g.name+" "+in.name) && !(in.long && testing.Short()) {
				inputs = append(inputs, in)
			}
		}
		if len(inputs) == 0 {
			continue
		}
		t.Run(strings.ReplaceAll(g.name, " ", "_"), func(t *testing.T) {
			f := newField(t, &g)
			for _, in := range inputs {
				r := &row{group: g.name, name: in.name}
				table.rows = append(table.rows, r)
				r.ok = t.Run(strings.ReplaceAll(in.name, " ", "_"), func(t *testing.T) { f.run(t, in, r) })
				if !r.ok {
					f.renew(t)
				}
			}
		})
	}
	if len(table.rows) == 0 {
		t.Errorf("no input matches %q", *only)
	}
}

// run sends one input and looks at what came of it.
func (f *field) run(t *testing.T, in input, r *row) {
	s := &scene{field: f, t: t, input: in}
	var followers []*cluster.Node
	s.leader, followers = f.roles(t)
	s.at = followers[0]
	var err error
	if s.to, err = f.connect(s.at); err != nil {
		t.Fatal(err)
	}
	defer s.to.Close()
	s.must("SET", "hostile:kept", in.name)
	if f.capped {
		s.must("CONFIG", "SET", "work-limit", "20m")
	}
	if in.setup != nil {
		in.setup(s)
	}
	if err := f.serves(time.Minute); err != nil {
		t.Fatalf("after the setup: %v", err)
	}
	s.strike(r, []*cluster.Node{s.leader, followers[1]})
	if t.Failed() {
		return
	}
	s.recover(r)
	s.clean()
}

// strike sends the input while clients of other nodes are at work.
func (s *scene) strike(r *row, others []*cluster.Node) {
	var besides []*beside
	for _, n := range others {
		besides = append(besides, s.beside(n, max(giveUp, s.within())))
	}
	time.Sleep(300 * time.Millisecond) // they are at work
	for _, b := range besides {
		b.forget()
	}
	for _, b := range s.boxes {
		b.ResetPeak()
	}
	began := time.Now()
	v, err := s.input.send(s)
	r.took = time.Since(began)
	r.reply = describe(v, err)
	if wrong := s.input.want(v, err); wrong != "" {
		r.fault(s.t, "%s", wrong)
	}
	if r.took > s.within() {
		r.fault(s.t, "the reply took %v", r.took)
	}
	// What goes on behind the reply's back counts, too.
	life := s.lives(30*time.Second + r.took)
	if life != nil {
		r.fault(s.t, "%v", life)
	}
	for _, b := range besides {
		wait, faults := b.end(2*time.Second + r.took)
		r.wait = max(r.wait, wait)
		for _, fault := range faults {
			r.fault(s.t, "%s", fault)
		}
	}
	if life == nil {
		if err := s.serves(30*time.Second + r.took); err != nil {
			r.fault(s.t, "%v", err)
		}
	}
	if r.wait > *longest && !s.stalls() {
		r.fault(s.t, "another client waited %v", r.wait)
	}
	for _, b := range s.boxes {
		r.peaks = append(r.peaks, b.Peak())
	}
	if s.input.also != nil && !s.t.Failed() {
		if err := s.input.also(s); err != nil {
			r.fault(s.t, "%v", err)
		}
	}
}

// recover kills all nodes: they must come back with what they had.
func (s *scene) recover(r *row) {
	s.crash()
	began := time.Now()
	s.pids = nil
	for _, n := range s.Nodes {
		n.Start()
		s.pids = append(s.pids, n.PID())
	}
	if err := s.serves(time.Minute + 3*r.took); err != nil { // the nodes apply the input again
		r.fault(s.t, "after kill -9 of all nodes: %v", err)
		return
	}
	r.back = time.Since(began)
	err := s.reopen()
	if err == nil {
		var v resp.Value
		if v, err = s.to.do(patience, "GET", "hostile:kept"); err == nil && v.Str != s.input.name {
			err = fmt.Errorf("what was written is lost: %q", v.Str)
		}
	}
	if err != nil {
		r.fault(s.t, "after kill -9 of all nodes: %v", err)
	}
}

// reopen connects anew, as who sent the input may have been thrown out.
func (s *scene) reopen() (err error) {
	s.to.Close()
	s.to, err = s.connect(s.at)
	return err
}

// clean takes away what the input has left, for the sake of the next.
func (s *scene) clean() {
	if s.t.Failed() {
		return
	}
	s.must("FLUSHALL")
	s.must("SCRIPT", "FLUSH")
	if !s.input.data {
		return
	}
	if err := s.serves(time.Minute); err != nil {
		s.t.Fatal(err)
	}
	for _, n := range s.Nodes { // or each later restart would apply the input again
		c, err := s.connect(n)
		if err == nil {
			_, err = c.do(time.Minute, "SAVE")
			c.Close()
		}
		if err != nil {
			s.t.Fatal(err)
		}
	}
}

// errUndone is what an input leaves behind that must have had no effect.
var errUndone = errors.New("it had an effect")
