//go:build pressure && linux

package pressure

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server"
	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/raw"
)

// A client keeps sending and reading, so a node has no reason to disconnect it. If one does, the phase ends.
type client struct {
	*raw.Conn
	lab      *lab
	patience time.Duration
}

func (l *lab) connect() *client { return l.connectTo(l.entry) }

func (l *lab) connectTo(n *cluster.Node) *client {
	conn, err := raw.Dial("tcp", n.Redis, patience)
	if err != nil {
		l.fatal("no connection", "%v", err)
	}
	context.AfterFunc(l.ctx, func() { conn.Close() })
	c := &client{conn, l, patience}
	c.do("PING") // a connection that stays silent from the start is closed after a minute
	return c
}

// words builds a command.
func words(args ...any) (command []string) {
	for _, arg := range args {
		if s, ok := arg.(string); ok {
			command = append(command, s) // without copying it
		} else {
			command = append(command, fmt.Sprint(arg))
		}
	}
	return command
}

func multi(commands ...[]string) [][]string {
	return slices.Concat([][]string{{"MULTI"}}, commands, [][]string{{"EXEC"}})
}

// pipeline sends commands while it reads their replies.
func (c *client) pipeline(commands ...[]string) (replies []resp.Value) {
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		for chunk := range slices.Chunk(commands, 1000) {
			if c.Send(chunk...) != nil {
				return // reading fails too
			}
		}
	}()
	for range commands {
		replies = append(replies, c.receive())
	}
	<-sent
	return replies
}

func (c *client) receive() resp.Value {
	began := time.Now()
	_ = c.SetReadDeadline(began.Add(c.patience)) // if it is closed, Receive says so
	v, err := c.Receive()
	switch {
	case err != nil && time.Since(began) >= c.patience:
		c.lab.fatal("stall", "no reply within %v", c.patience)
	case err != nil:
		c.lab.fatal("disconnected", "after waiting %.1f s for a reply: %v", time.Since(began).Seconds(), err)
	case unclean(v):
		c.lab.fatal("unclean error", "%s", v.Str)
	case hasAny(v, "MISCONF "):
		c.lab.wasFull.Store(true)
	}
	return v
}

func (c *client) do(args ...any) resp.Value { return c.pipeline(words(args...))[0] }

// must is do for a command that may not fail.
func (c *client) must(args ...any) resp.Value { return c.mustAll(words(args...))[0] }

func (c *client) mustAll(commands ...[]string) []resp.Value {
	replies := c.pipeline(commands...)
	if v := firstError(replies); v.IsError() {
		c.lab.fatal("refused", "%.40q: %s", commands[0][:min(2, len(commands[0]))], v.Str)
	}
	return replies
}

// accepted sends commands that may be refused at a limit, and reports whether none was.
func (c *client) accepted(commands ...[]string) bool {
	v := firstError(c.pipeline(commands...))
	if v.IsError() && !atLimit(v) {
		c.lab.fatal("unclean error", "%s", v.Str)
	}
	if v.IsError() {
		c.lab.t.Logf("refused: %s", v.Str)
	}
	return !v.IsError()
}

// admitWorkers has all clients of a lab count as workers. Until then they are producers, by a flag of the nodes.
func (c *client) admitWorkers() { c.must("CONFIG", "SET", "worker-users", "default") }

// expect checks the integer that a command returns.
func (c *client) expect(want int, args ...any) {
	if got := c.must(args...).Int; got != int64(want) {
		c.lab.find("wrong count", "%.40q returns %d, want %d", words(args...), got, want)
	}
}

func (c *client) status() server.Member {
	var s server.ClusterStatus
	if err := json.Unmarshal([]byte(c.must("RAFT", "STATUS").Str), &s); err != nil {
		c.lab.fatal("status", "%v", err)
	}
	return s.Node.Member
}

// firstError returns the first error among replies and the results of transactions, or Nil.
func firstError(replies []resp.Value) resp.Value {
	for _, v := range replies {
		if v.IsError() {
			return v
		}
		if inner := firstError(v.Elems); inner.IsError() {
			return inner
		}
	}
	return resp.Nil
}

// atLimit reports whether a request was refused at a limit, and so had no effect.
func atLimit(v resp.Value) bool {
	return hasAny(v, "OOM ", "MISCONF ", "ended without effect", "budget of instructions") || spec.ErrorID("large-size").Matches(v)
}

// unclean reports whether an error comes from trouble in the cluster rather than from the request.
func unclean(v resp.Value) bool {
	return hasAny(v, "LOADING ", "TRYAGAIN ", "MASTERDOWN ", "CLUSTERDOWN ") ||
		spec.ErrorID("command-fault").Matches(v) || spec.ErrorID("large-dropped").Matches(v)
}

func hasAny(v resp.Value, parts ...string) bool {
	return v.IsError() && slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(v.Str, part) })
}
