//go:build servers

package wire

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/raw"
)

// TestMaxClients fills a node with clients: one more, on either port, gets an
// error and is closed, and is taken once another has gone.
func TestMaxClients(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, "--max-clients", "4")
	n := c.Add("--bootstrap-expect", "1")
	n.Start()
	c.Leader()
	clients := []struct{ addr, ping string }{
		{n.Redis, "PING\r\n"}, {n.Classic, "+PING\r\n"}, {n.Redis, "PING\r\n"}, {n.Classic, "+PING\r\n"},
	}
	// The clients of Leader may not have gone yet.
	admitted := func(addr, ping string) (in *raw.Client) {
		c.Until("a client is admitted", 2*time.Minute, func(context.Context) bool {
			in = raw.Connect(t, addr)
			in.Write([]byte(ping))
			got := make([]byte, len(pong))
			_, err := io.ReadFull(in.In, got)
			return err == nil && string(got) == pong
		})
		return in
	}
	var in []*raw.Client
	for _, who := range clients {
		in = append(in, admitted(who.addr, who.ping))
	}
	const full = "-ERR max number of clients reached\r\n"
	for range 20 {
		for _, who := range clients[:2] {
			more := raw.Connect(t, who.addr)
			more.Expect(full)
			more.ExpectEOF()
			more = raw.Connect(t, who.addr) // one that speaks first gets the error too
			more.Write([]byte(who.ping))
			more.Expect(full)
			more.ExpectEOF()
			more.Close()
		}
	}
	for i, who := range clients {
		in[i].Ask(who.ping, pong)
	}
	in[0].CloseWrite()
	in[0].ExpectEOF()
	admitted(n.Classic, "+PING\r\n") // the ports share the limit
	if status := n.Stop(); status != 0 {
		t.Errorf("exit status %d", status)
	}
}
