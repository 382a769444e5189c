package wide

import (
	"context"
	"io"
	"time"

	"github.com/trivetdb/trivet/test/bench/peer"
)

func connectionOperations() []Operation {
	encrypted := func(op Operation) Operation {
		op.Name, op.tls = op.Name+", with TLS", true
		return op
	}
	connect := Operation{Name: "connect, PING", load: connects}
	return []Operation{
		pipelined.row("PING", "", "PING"),
		single.row("INFO", "", "INFO"),
		{Name: "INFO beside 500 clients", load: beside(500, "PING", single.sends("INFO"))},
		{Name: "CLIENT LIST of 100", load: beside(100, "PING", single.sends("CLIENT LIST"))},
		pipelined.row("CONFIG GET", "", "CONFIG GET maxmemory"),
		{Name: "PUBLISH to 1", load: beside(1, "SUBSCRIBE news", pipelined.sends("PUBLISH news $100"))},
		{Name: "PUBLISH to 1, not pipelined", load: beside(1, "SUBSCRIBE news", single.sends("PUBLISH news $100"))},
		{Name: "PUBLISH to 50 patterns", load: beside(50, "PSUBSCRIBE n*", pipelined.sends("PUBLISH news $100"))},
		single.row("SUBSCRIBE, UNSUBSCRIBE", "", "SUBSCRIBE c#; UNSUBSCRIBE c#"),
		connect,
		encrypted(connect),
		encrypted(single.row("SET, not pipelined", "", "SET k# $100")),
		encrypted(single.row("GET of 100 KB", "SET k $100000", "GET k")),
	}
}

func connects(ctx context.Context, _ peer.Machine, s *peer.Server, d time.Duration) (int, error) {
	step := func() error {
		c, err := s.Dial(ctx, s.Lead)
		if err != nil {
			return err
		}
		defer c.Close()
		_, err = c.Do("PING")
		return err
	}
	return repeat(4, d, func() (func() error, error) { return step, nil })
}

// beside runs a load while other clients, which have each sent a command, read whatever they get.
func beside(clients int, command string, load workload) workload {
	return func(ctx context.Context, m peer.Machine, s *peer.Server, d time.Duration) (int, error) {
		wire, _ := encode(command)
		for range clients {
			c, err := s.Dial(ctx, s.Lead)
			if err != nil {
				return 0, err
			}
			defer c.Close()
			if _, err := c.Write(wire); err != nil {
				return 0, err
			}
			if err := c.Skip(); err != nil {
				return 0, err
			}
			go io.Copy(io.Discard, c)
		}
		return load(ctx, m, s, d)
	}
}
