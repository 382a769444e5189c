//go:build servers

package wire

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/random"
	"github.com/trivetdb/trivet/test/raw"
)

// TestHalfAPipeline sends a part of a pipeline: what is whole is answered while
// the rest is missing.
func TestHalfAPipeline(t *testing.T) {
	leader, forwards, _ := roles(t)
	for _, addr := range []string{leader.Redis, forwards.Redis} {
		c := raw.Connect(t, addr)
		c.Ask(words("SET", "wire:half", "1")+words("INCR", "wire:half")+words("GET", "wire:half")+"PING\r\n"+
			"*3\r\n$3\r\nSET\r\n$9\r\nwire:half\r\n$5\r\nab", "+OK\r\n:2\r\n$1\r\n2\r\n"+pong)
		silent(t, c)
		c.Ask("cde\r\n"+words("GET", "wire:half"), "+OK\r\n$5\r\nabcde\r\n")
	}
	for _, addr := range []string{leader.Classic, forwards.Classic} {
		c := raw.Connect(t, addr)
		c.Ask("+SET wire:half 1\r\n+GET wire:half\r\n*3\r\n+SET\r\n+wire:half\r\n%1\r\n$1\r\nk\r\n", ":1\r\n$1\r\n1\r\n")
		silent(t, c)
		c.Ask(":5\r\n+GET wire:half\r\n", ":1\r\n%1\r\n$1\r\nk\r\n:5\r\n")
	}
	// A client that goes away in the middle leaves nothing behind.
	c := raw.Connect(t, leader.Redis)
	c.Ask(words("SET", "wire:half", "kept")+"*3\r\n$3\r\nSET\r\n$9\r\nwire:half\r\n$5\r\nab", "+OK\r\n")
	c.CloseWrite()
	c.ExpectEOF()
	c = raw.Connect(t, leader.Redis)
	c.Ask("GET wire:half\r\n", "$4\r\nkept\r\n")
}

// TestSlowWriters sends requests byte by byte over many connections.
func TestSlowWriters(t *testing.T) {
	leader, forwards, _ := roles(t)
	before := look(t)
	type writer struct {
		*raw.Client
		send, want string
	}
	var writers []writer
	for i := range random.Size(25, 100) {
		key := fmt.Sprintf("wire:slow:%d", i)
		for _, n := range []string{leader.Redis, forwards.Redis} {
			writers = append(writers, writer{raw.Connect(t, n), words("SET", key, "v\x00\r\nw") + "GET " + key + "\r\n", "+OK\r\n$5\r\nv\x00\r\nw\r\n"})
		}
		for _, n := range []string{leader.Classic, forwards.Classic} {
			writers = append(writers, writer{raw.Connect(t, n), "*3\r\n+SET\r\n+" + key + "c\r\n%1\r\n$1\r\na\r\n*2\r\n:1\r\n$-1\r\n+GET " + key + "c\r\n",
				":1\r\n%1\r\n$1\r\na\r\n*2\r\n:1\r\n$-1\r\n"})
		}
	}
	for at := 0; ; at++ {
		sent := false
		for _, w := range writers {
			if at < len(w.send) {
				w.SendText(w.send[at : at+1])
				sent = true
			}
		}
		if !sent {
			break
		}
		time.Sleep(2 * time.Millisecond)
	}
	for _, w := range writers {
		w.Expect(w.want)
		w.Close()
	}
	before.grown("after the slow writers", room)
	before.same()
}

// TestSlowReaders pipelines reads of a large value and never takes an answer.
// The node must not keep the answers for them, and others are served meanwhile.
func TestSlowReaders(t *testing.T) {
	leader, forwards, redirects := roles(t)
	set := raw.Connect(t, leader.Redis)
	set.Ask(words("SET", "wire:large", strings.Repeat("x", 1<<20)), "+OK\r\n")
	shared.With(t).Settled()
	before := look(t)
	const readers, gets = 5, 400 // 2 GB a port
	var open []*raw.Client
	for _, n := range shared.Nodes {
		for range readers {
			r, c := raw.Connect(t, n.Redis), raw.Connect(t, n.Classic)
			r.SendText(strings.Repeat("GET wire:large\r\n", gets))
			c.SendText(strings.Repeat("+GET wire:large\r\n", gets))
			open = append(open, r, c)
		}
	}
	for _, c := range open {
		c.In.ReadByte() // all are being served
	}
	for _, n := range shared.Nodes {
		awaitStall(t, n)
	}
	for i := range 20 {
		set.Ask(fmt.Sprintf("SET wire:beside %d\r\n", i), "+OK\r\n")
		for _, n := range []string{leader.Redis, forwards.Redis, redirects.Redis} {
			raw.Connect(t, n).Ask("PING\r\n", pong)
		}
	}
	before.grown("with slow readers", 128<<20)
	var wait sync.WaitGroup
	for _, c := range open {
		wait.Go(func() { c.Close() })
	}
	wait.Wait()
	before.same()
	set.Ask("DEL wire:large\r\n", ":1\r\n")
}

// awaitStall waits until a node has stopped running GETs. One that keeps its replies stops only when it has made them all.
func awaitStall(t *testing.T, n *cluster.Node) {
	t.Helper()
	c, calls := raw.Connect(t, n.Redis), regexp.MustCompile(`cmdstat_get:calls=\d+`)
	defer c.Close()
	before := ""
	shared.With(t).Until(n.Name+" waits for its readers", cluster.Patience, func(context.Context) bool {
		now := calls.FindString(c.Do("INFO", "commandstats").Str)
		stalled := now != "" && now == before
		before = now
		return stalled
	})
}
