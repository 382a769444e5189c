//go:build redis

package move

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/reference"
)

// What a tripwire does at its step.
const (
	kill   = "killed after" // the server has acted, and the command never hears of it
	refuse = "refused at"   // the server answers with an error, and does not act
)

var (
	// changes matches the commands by which the command line changes a server.
	changes = regexp.MustCompile(`(?i)\r\n(pause|unpause|kill|replicaof|follow|unfollow|setuser|deluser|rewrite|remove|monitor|restore|set)\r\n`)
	// looks matches those of them that only try a right, or ask.
	looks = regexp.MustCompile(`\r\n(never|none|no name|DRYRUN)\r\n`)
	// starts matches the start of each command in a pipeline.
	starts = regexp.MustCompile(`(?m)^\*\d+\r\n`)
)

// A tripwire stands before all servers, and counts the changes that one run of the command line asks for.
type tripwire struct {
	t *testing.T
	// atPause is called before the command line's request for a pause goes on. It may be nil.
	atPause func()

	mu      sync.Mutex
	process *exec.Cmd // nil between runs
	seen    []string
	at      int // counted from 1; 0 for never
	fault   string
}

func (w *tripwire) front(addr string) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { l.Close() })
	go func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			go w.pass(client, addr)
		}
	}()
	return l.Addr().String()
}

func (w *tripwire) pass(client net.Conn, addr string) {
	defer client.Close()
	server, err := net.Dial("tcp", addr)
	if err != nil {
		return
	}
	defer server.Close()
	var dying atomic.Bool // the command line is killed when the server has answered
	go func() {
		defer client.Close()
		for buf := make([]byte, 1<<16); ; {
			n, err := server.Read(buf)
			if dying.Load() {
				w.kill()
				return
			}
			if _, errWrite := client.Write(buf[:n]); err != nil || errWrite != nil {
				return
			}
		}
	}()
	buf, ours := make([]byte, 1<<16), false
	for first := true; ; first = false {
		n, err := client.Read(buf)
		if err != nil {
			return
		}
		ours = ours || first && (bytes.Contains(buf[:n], []byte("hello\r\n")) || bytes.Contains(buf[:n], []byte("RAFT\r\n")))
		fault := ""
		if ours && !bytes.Contains(buf[:n], []byte("__sentinel__")) {
			fault = w.count(buf[:n])
		}
		if fault == refuse {
			_, _ = client.Write(bytes.Repeat([]byte("-ERR the test refuses this\r\n"), len(starts.FindAll(buf[:n], -1))))
			continue
		}
		if fault == kill {
			dying.Store(true)
		}
		if _, err := server.Write(buf[:n]); err != nil {
			return
		}
	}
}

func (w *tripwire) kill() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.process != nil {
		_ = w.process.Process.Kill() // it waits for the reply
	}
}

func (w *tripwire) count(request []byte) (fault string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.process == nil || !changes.Match(request) || looks.Match(request) {
		return ""
	}
	if w.atPause != nil && bytes.Contains(request, []byte("\r\nPAUSE\r\n")) {
		w.atPause()
	}
	w.seen = append(w.seen, fmt.Sprintf("%.40s", strings.Join(regexp.MustCompile(`(?m)^[A-Za-z-]+`).FindAllString(string(request), 3), " ")))
	if len(w.seen) != w.at {
		return ""
	}
	return w.fault
}

// run returns how a command ends with a fault at a step, and the steps that it has taken.
func (w *tripwire) run(t *testing.T, addr string, args []string, fault string, at int) (outcome, []string) {
	ctx, cancel := context.WithTimeout(t.Context(), cluster.Patience)
	defer cancel()
	var out bytes.Buffer
	cmd := exec.CommandContext(ctx, cluster.Binary(t), append(slices.Clone(args), "--addr", addr)...)
	cmd.Stdout, cmd.Stderr = &out, &out
	w.mu.Lock()
	w.process, w.seen, w.fault, w.at = cmd, nil, fault, at
	err := cmd.Start()
	w.mu.Unlock()
	if err != nil {
		t.Fatal(err)
	}
	_ = cmd.Wait() // the status tells
	if ctx.Err() != nil {
		t.Errorf("trivet %q does not end", args)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.process = nil
	return outcome{args, out.String(), cmd.ProcessState.ExitCode()}, w.seen
}

// A witness pushes jobs to all servers at once, and notes which each has acknowledged.
type witness struct {
	stop func()

	mu    sync.Mutex
	acked []string
	moved bool // the new primary has acknowledged one
	both  bool // and another server has acknowledged one that was sent after that
}

func watch(next *server, all []*server) *witness {
	ctx, cancel := context.WithCancel(context.Background())
	var writers sync.WaitGroup
	w := &witness{stop: func() {
		cancel()
		writers.Wait()
	}}
	for _, s := range all {
		writers.Go(func() {
			for i := 0; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
				i++
				w.mu.Lock()
				job, late := fmt.Sprint(s.addr, "/", i), w.moved
				w.mu.Unlock()
				if s.write("RPUSH", "witness", job) {
					w.mu.Lock()
					w.acked, w.moved, w.both = append(w.acked, job), w.moved || s == next, w.both || late && s != next
					w.mu.Unlock()
				}
			}
		})
	}
	return w
}

// TestKilled ends each command at each of its steps, and makes each step of a cutover fail. The documented
// remedy must then complete it, or undo it.
func TestKilled(t *testing.T) {
	backup, backed := backupFile(t)
	for _, p := range allPairings() {
		for _, command := range commands {
			cutover := strings.HasPrefix(command, "cutover")
			if !p.works(command) || command == "verify URL" || strings.Contains(command, "--finish") || strings.Contains(command, "--abort") ||
				!cutover && p.relation != same && (p.relation != "" || !strings.Contains(command, "URL")) {
				continue
			}
			if !cutover && *sample > 0 && p.relation != same && p.theirs != shard {
				continue
			}
			t.Run(fmt.Sprintf("%s with %s %s: %s", p.ours, p.theirs, p.relation, command), func(t *testing.T) {
				t.Parallel()
				k := killing{p, command, backup, backed}
				type fault struct {
					how string
					at  int
				}
				var faults []fault
				steps := k.attempt(t, "", 0)
				for at := range steps {
					if faults = append(faults, fault{kill, at + 1}); cutover {
						faults = append(faults, fault{refuse, at + 1})
					}
				}
				if len(steps) == 0 && p.theirs != emptyTrivet {
					t.Fatal("the tripwire has seen no step")
				}
				for _, f := range some(t, faults) {
					t.Run(fmt.Sprintf("%s %d %s", f.how, f.at, steps[f.at-1]), func(t *testing.T) { k.attempt(t, f.how, f.at) })
				}
			})
		}
	}
}

type killing struct {
	pairing
	command, backup string
	backed          []string
}

// attempt runs the command on new servers, and returns its steps.
func (k killing) attempt(t *testing.T, fault string, at int) []string {
	wire := &tripwire{t: t}
	s := &stage{t: t, setup: reference.Setup{Front: wire.front}, kept: map[string]*side{}, backup: k.backup, backed: k.backed}
	ours, theirs := s.sides(k.pairing)
	defer s.drop(ours, theirs)
	args := s.words(k.command, ours, theirs)
	if args[0] == "cutover" {
		return k.cutover(t, wire, ours, theirs, append(args, "--clients-retry"), fault, at) // the witness notes only what was acknowledged
	}
	ourData, theirData := ours.data(), theirs.data()
	o, steps := wire.run(t, ours.addr, args, fault, at)
	if o.status != 0 {
		if args[0] == "import" && !slices.Contains(args, "--follow") || args[0] == "restore" && slices.Equal(ours.data(), k.backed) {
			args = append(args, map[string]string{"import": "--replace", "restore": "--force"}[args[0]])
		}
		if data := ours.data(); args[0] == "restore" && !slices.Equal(data, ourData) && !slices.Equal(data, k.backed) {
			t.Errorf("the cluster has neither its own keys nor the backup's, but %q", data)
		}
		trivet(t, ours.server, args...).want(t, 0)
	}
	if why := s.untrue(k.command, ours, theirs); why != "" {
		t.Errorf("%s after %v", why, o)
	}
	mayErase := strings.Contains(k.command, "--follow --replace") || strings.Contains(k.command, "--force")
	if !mayErase && !subset(ourData, ours.data()) || ours != theirs && !slices.Equal(theirData, theirs.data()) {
		t.Errorf("data are gone after %v", o)
	}
	return steps
}

func (k killing) cutover(t *testing.T, wire *tripwire, ours, theirs *side, args []string, fault string, at int) []string {
	back := slices.Contains(args, "--back")
	old, next := theirs, ours
	if back {
		old, next = ours, theirs
	} else if !theirs.trivet {
		theirs.must(t, "ACL", "SETUSER", "app", "on", ">secret", "~*", "+@all")
	}
	before := old.data()
	w := watch(next.server, slices.DeleteFunc(slices.Concat(ours.all, theirs.all), func(s *server) bool { return slices.Contains(theirs.sentinels, s) }))
	defer w.stop()
	o, steps := wire.run(t, ours.addr, args, fault, at)
	for text, s := range map[string]*side{"only " + old.name() + " is writable": old, "Only " + next.name() + " is writable": next} {
		if strings.Contains(o.text, text) && !s.writable() {
			t.Errorf("%s is not writable after %v", s.name(), o)
		}
	}
	final, reversed := next, slices.Contains(args, "--reverse") || back
	switch {
	case o.status == 0:
	case fault == "":
		t.Fatal(o)
	case next.primary() == "":
		trivet(t, ours.server, append(args, "--finish")...).want(t, 0)
	case at%2 == 0:
		trivet(t, ours.server, args...).want(t, 0)
	default:
		final, reversed = old, false
		trivet(t, ours.server, append(args, "--abort")...).want(t, 0)
	}
	w.stop()
	if why := untrueOfCutover(ours, theirs, final == theirs, reversed); why != "" {
		t.Errorf("%s after %v", why, o)
	}
	if w.both {
		t.Errorf("two servers were writable during %v", o)
	}
	if !subset(before, final.data()) || !subset(w.acked, final.client.LRange(t.Context(), "witness", 0, -1).Val()) {
		t.Errorf("jobs are gone after %v", o)
	}
	return steps
}

func (s *side) name() string {
	if s.trivet {
		return "trivet at " + s.addr
	}
	return "Redis at " + s.addr
}
