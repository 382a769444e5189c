package load

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

// A Run does some work for d.
type Run func(ctx context.Context, d time.Duration) (Result, error)

// Timed prepares SET, GET, SCRIPT or LPUSH-RPOP for runs that end on time. Those of redis-benchmark end after a
// number of requests, so two that start together can end seconds apart.
func (t Redis) Timed(ctx context.Context, w Work) (Run, error) {
	c, err := Dial(ctx, t.Addr)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	value := strings.Repeat("x", w.Size)
	key := func() string { return fmt.Sprintf("key:%012d", rand.IntN(w.keys())) }
	var send func(c *Conn, client, i int)
	switch w.Name {
	case "SET":
		send = func(c *Conn, _, _ int) { c.Send("SET", key(), value) }
	case "GET":
		send, err = func(c *Conn, _, _ int) { c.Send("GET", key()) }, LoadKeys(ctx, t.Addr, w.keys(), w.Size)
	case "SCRIPT":
		var command []string
		command, err = jobCommand(c, w.Size)
		send = func(c *Conn, _, _ int) { c.Send(command...) }
	case "LPUSH-RPOP":
		return func(ctx context.Context, d time.Duration) (Result, error) { return pushPop(ctx, t.Addr, w, d) }, t.newList(ctx, c, w.Keys, w.Size)
	default:
		return nil, fmt.Errorf("%v cannot be timed", w)
	}
	return func(ctx context.Context, d time.Duration) (Result, error) {
		return Batches(ctx, t.Addr, w, d, nil, send)
	}, err
}
