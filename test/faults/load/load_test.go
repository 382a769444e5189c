//go:build servers || faults

package load

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/random"
)

func TestMain(m *testing.M) { os.Exit(cluster.Main(m, func(testing.TB) {})) }

func addresses(c *cluster.Cluster) (all []string) {
	for _, n := range c.Nodes {
		all = append(all, n.Redis)
	}
	return all
}

// finish stops a load, once the cluster is whole.
func finish(t *testing.T, c *cluster.Cluster, l *Load) (Report, error) {
	t.Helper()
	c.Settled()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	r, err := l.Stop(ctx)
	t.Logf("%d requests, errors %v, longest waits %v", r.Requests, r.Errors, r.Longest)
	for _, m := range r.Marks {
		t.Logf("%v: %s: %d requests, errors %v, longest waits %v", m.Began.Round(time.Millisecond), m.Name, m.Requests, m.Errors, m.Longest)
	}
	return r, err
}

// answers waits until so many more requests have got one. Some 600 do in a second.
func answers(c *cluster.Cluster, l *Load, more int) {
	before, _ := l.Progress()
	c.Until("the clients get answers", cluster.Patience, func(context.Context) bool {
		now, _ := l.Progress()
		return now >= before+more
	})
}

// TestLoad has all kinds of work done while the leader is killed and started again.
func TestLoad(t *testing.T) {
	c := cluster.Start(t, 3, "--on-follower", "forward")
	c.Leveled()
	l, err := Start(Config{Addresses: addresses(c), Seed: random.New(t).Uint64(), Log: t.Logf})
	if err != nil {
		t.Fatal(err)
	}
	answers(c, l, random.Size(600, 2000))
	leader := c.Settled()
	l.Mark("kill the leader")
	leader.Kill()
	answers(c, l, random.Size(400, 1500))
	l.Mark("start it again")
	leader.Start()
	answers(c, l, random.Size(400, 1500))
	r, err := finish(t, c, l)
	if err != nil {
		t.Error(err)
	}
	if r.Requests < 500 || len(r.Marks) != 2 || r.Marks[0].Requests == 0 || r.Marks[0].Errors["connection closed"] == 0 {
		t.Errorf("too little happened: %+v", r)
	}
	c.SameState()
}

// TestVanish sends something before a connection vanishes, and something after.
func TestVanish(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	here, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	there, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer there.Close()
	io.WriteString(there, "before")
	// It has arrived once some of it can be read.
	first := make([]byte, 1)
	if _, err := here.Read(first); err != nil {
		t.Fatal(err)
	}
	Vanish(here)
	here.SetReadDeadline(time.Time{}) // the one of Vanish may pass before a slow machine reads
	rest := make([]byte, len("efore"))
	if _, err := io.ReadFull(here, rest); string(first)+string(rest) != "before" {
		t.Errorf("got %q and %q, %v", first, rest, err)
	}
	Vanish(here)
	io.WriteString(there, "after")
	if got, err := io.ReadAll(here); len(got) > 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("got %q, %v", got, err)
	}
	here.Close()
	if _, err := there.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("the other side sees %v", err)
	}
}

func TestStartRefuses(t *testing.T) {
	if _, err := Start(Config{}); err == nil {
		t.Error("without addresses")
	}
	if _, err := Start(Config{Addresses: []string{"a:1"}, Only: []string{"nothing"}}); err == nil {
		t.Error("an unknown kind of work")
	}
}
