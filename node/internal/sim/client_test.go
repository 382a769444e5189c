package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"time"

	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/raw"
)

// An outcome is what a client knows about a command.
type outcome int

const (
	done    outcome = iota // it has a reply
	refused                // it had no effect, and never will
	unknown                // it may take effect at any time, or never
)

// A client speaks the Redis protocol with one node at a time. It never retries a command.
type client struct {
	*cluster
	name   string
	rand   *rand.Rand
	local  bool // its reads are local instead of linearizable
	conn   *raw.Conn
	node   string // the host of conn
	serial int
}

type command = []string

// unique returns a value that no other call returns.
func (c *client) unique() string {
	c.serial++
	return fmt.Sprintf("%s.%d;", c.name, c.serial)
}

// think pauses between two commands, and sometimes moves to another node.
func (c *client) think(ctx context.Context) bool {
	if c.rand.IntN(40) == 0 {
		c.close()
	}
	return sleep(ctx, around(c.rand, c.scenario.Think))
}

func (c *client) close() {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
	}
}

func (c *client) connect() bool { return c.connectTo(pick(c.rand, c.members()...).Name) }

func (c *client) connectTo(host string) bool {
	ctx, cancel := context.WithTimeout(c.ctx, 500*time.Millisecond)
	defer cancel()
	c.node = host
	conn, err := c.world.Dial(ctx, "tcp", c.node+redisPort)
	if err != nil {
		return false
	}
	c.conn = raw.New(conn)
	if c.local {
		if _, result := c.do(command{"READONLY"}); result != done {
			c.close()
		}
	}
	return c.conn != nil
}

// do sends commands at once, and returns the reply to the last. Most clients are patient, and
// some give up early.
func (c *client) do(commands ...command) (resp.Value, outcome) {
	return c.doWithin(pick(c.rand, time.Second, 3*time.Second, 15*time.Second), commands...)
}

func (c *client) doWithin(timeout time.Duration, commands ...command) (reply resp.Value, result outcome) {
	if c.conn == nil && !c.connect() {
		return reply, refused
	}
	began := c.trace.now()
	reply, result, err := c.exchange(timeout, commands)
	var text any = err
	if err == nil {
		text = show(reply)
	}
	c.trace.add(kindCall, c.name, "at %s since %.6f: %.40s -> %v", c.node, began.Seconds(), commands, text)
	if result != done {
		c.close()
		if c.scenario.Harmless && !errors.Is(err, os.ErrDeadlineExceeded) {
			c.trace.violate("a client is refused or cut off: %.40s at %s: %v", commands, c.node, text)
		}
	}
	return reply, result
}

func (c *client) exchange(timeout time.Duration, commands []command) (reply resp.Value, result outcome, err error) {
	c.conn.SetDeadline(time.Now().Add(timeout))
	if err := c.conn.Send(commands...); err != nil {
		return reply, refused, err
	}
	for range commands {
		if reply, err = c.conn.Receive(); err != nil {
			return reply, unknown, err
		}
		if !reply.IsError() {
			continue
		}
		result = refused
		switch code, _, _ := strings.Cut(reply.Str, " "); code {
		case "LOADING", "MOVED", "MISCONF", "MASTERDOWN", "EXECABORT", "UNBLOCKED":
		default:
			c.trace.violate("an unexpected error: %.40s at %s: %s", commands, c.node, reply.Str)
		}
	}
	return reply, result, nil
}

// insist repeats a command until it is done. It is for a cluster that has recovered.
func (c *client) insist(words ...string) (resp.Value, bool) {
	for end := time.Now().Add(recoverWithin); time.Now().Before(end) && !c.trace.failed(); time.Sleep(10 * time.Millisecond) {
		if reply, result := c.do(words); result == done {
			return reply, true
		}
	}
	c.trace.violate("the cluster does not recover: no reply to %s", words)
	return resp.Nil, false
}

func isNil(v resp.Value) bool { return v.Kind == resp.Null || v.Kind == resp.NullArray }

func show(v resp.Value) string {
	switch {
	case isNil(v):
		return "nil"
	case v.Kind == resp.Integer:
		return fmt.Sprint(v.Int)
	case v.Kind == resp.Array:
		var elems []string
		for _, e := range v.Elems {
			elems = append(elems, show(e))
		}
		return fmt.Sprint(elems)
	}
	return fmt.Sprintf("%.120s", v.Str)
}
