package move

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/fsm/spec"
)

func (c connection) has(flag string) bool { return strings.Contains(c["flags"], flag) }
func (c connection) blocked() bool        { return c.has("b") }
func (c connection) subscribes() bool     { return c.has("P") }
func (c connection) inTransaction() bool  { return c.has("x") }

// unsent reports whether the server still has a part of a reply.
func (c connection) unsent() bool { return fields(c).number("obl")+fields(c).number("oll") > 0 }

// sent reports whether the last command has all of some flags.
func (c connection) sent(flags spec.Flag) bool {
	row := spec.Lookup(strings.ToUpper(c["cmd"]))
	return row != nil && row.Flags&flags == flags
}

// pops reports whether the last command waits for a job and takes it.
func (c connection) pops() bool { return c.sent(spec.Write|spec.Blocking) && !c.inTransaction() }

// hasJob reports whether such a command has just been answered, and no other has followed.
func (c connection) hasJob() bool {
	return c.pops() && !c.blocked() && (fields(c).number("idle") <= 1 || c.unsent())
}

// writes reports whether closing a connection of a paused server would leave a write without its reply. A
// command that only waits has nothing to lose.
func (c connection) writes() bool {
	switch {
	case c.inTransaction():
		return true
	case c.blocked():
		return !c.sent(spec.Blocking) && c["cmd"] != "wait" && c["cmd"] != "waitaof"
	}
	return c.sent(spec.Write) && c.unsent()
}

// applicationsIn leaves this command, replicas and Sentinels out of a reply to CLIENT LIST.
func applicationsIn(list string) []connection {
	return slices.DeleteFunc(parseConnections(list), func(c connection) bool {
		return c["name"] == clientName || c.sentinel() != "" || c.has("S") || c.has("M") || c["cmd"] == "psync"
	})
}

func (s *Side) applications(ctx context.Context) ([]connection, error) {
	list, err := s.client.ClientList(ctx).Result()
	return applicationsIn(list), s.fail("CLIENT LIST", err)
}

// cutWrites counts the writes that a pause has held, and whose connections were then closed. The zero value is ready.
type cutWrites struct {
	commands map[string]string // by server and connection
}

func (w *cutWrites) add(s *Side, c connection) {
	if w.commands == nil {
		w.commands = map[string]string{}
	}
	command := c["cmd"]
	if c.inTransaction() {
		command = "multi"
	}
	w.commands[s.addr+" "+c["id"]] = strings.ToUpper(command)
}

func (w *cutWrites) any() bool { return len(w.commands) > 0 }

func (w *cutWrites) String() string {
	counts := map[string]int{}
	for _, command := range w.commands {
		counts[command]++
	}
	var parts []string
	for _, command := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, strconv.Itoa(counts[command])+" "+display.Escape(command))
	}
	return fmt.Sprintf("%s closed with a write unanswered (%s)", count(len(w.commands), "connection"), strings.Join(parts, ", "))
}

// disconnect closes the connections of all clients. That includes this command's other ones, which it may learn too late.
func (w *cutWrites) disconnect(ctx context.Context, s *Side) error {
	defer s.reconnect()
	return w.close(ctx, s, func(connection) bool { return true }, func(pipe redis.Pipeliner) {
		pipe.Do(ctx, "CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes")
		pipe.Do(ctx, "CLIENT", "KILL", "TYPE", "pubsub")
	})
}

func (w *cutWrites) disconnectSome(ctx context.Context, s *Side, some []connection) error {
	if len(some) == 0 {
		return nil
	}
	ids := idsOf(some)
	return w.close(ctx, s, func(c connection) bool { return ids[c["id"]] }, func(pipe redis.Pipeliner) {
		for _, c := range some {
			args := []any{"CLIENT", "KILL", "ID", c["id"]}
			if s.trivet && c.blocked() { // a pop that began before the pause may have been answered meanwhile
				args = append(args, "FLAGS", "b")
			}
			pipe.Do(ctx, args...)
		}
	})
}

// close lists the clients in the pipeline that kills them, so that a Redis reads no write in between.
func (w *cutWrites) close(ctx context.Context, s *Side, killed func(connection) bool, kill func(redis.Pipeliner)) error {
	pipe := s.client.Pipeline()
	list := pipe.ClientList(ctx)
	kill(pipe)
	_, err := pipe.Exec(ctx)
	for _, c := range applicationsIn(list.Val()) {
		if c.writes() && killed(c) {
			w.add(s, c)
		}
	}
	return s.fail("CLIENT KILL", err)
}

// watchEvery is how often a paused side is asked which writes it holds.
const watchEvery = 100 * time.Millisecond

// watch runs a slow step, and counts the clients that stop waiting for a paused side meanwhile.
func (w *cutWrites) watch(ctx context.Context, paused *Side, step func(context.Context) error) error {
	done := make(chan error, 1)
	go func() { done <- step(ctx) }()
	var held []connection
	var result, blind error
	for ended := false; !ended; {
		select {
		case result = <-done:
			ended = true
		case <-time.After(watchEvery):
		}
		all, err := paused.applications(context.WithoutCancel(ctx))
		blind = err
		if err != nil {
			continue
		}
		open := idsOf(all)
		for _, c := range held {
			if !open[c["id"]] {
				w.add(paused, c)
			}
		}
		held = slices.DeleteFunc(all, func(c connection) bool { return !c.writes() })
	}
	return cmp.Or(result, blind)
}

func idsOf(all []connection) map[string]bool {
	ids := map[string]bool{}
	for _, c := range all {
		ids[c["id"]] = true
	}
	return ids
}
