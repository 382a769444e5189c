//go:build libraries

package libraries

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/faults/load"
)

// A service is one address before all nodes, as Kubernetes' Service is: each
// connection goes to a node that is ready, and ends with it. It notes what went
// over each, so that a job that fares ill can be traced.
type service struct {
	addr      string
	producers string        // the same for producers, so that their connections can be told from workers'
	mu        sync.Mutex    // guards what follows
	ready     []string      // addresses of nodes
	favoured  *atomic.Value // address of the node that workers are sent to if it is ready; may be nil
	next      int
	wires     []*wire
	untraced  bool // wires keep nothing
	// In mode sentinel there is an address before each node instead, by which the
	// replies call the node; both have ports of as many digits.
	fronts  []string
	renames *strings.Replacer
}

// startService runs a service for the nodes until the test ends.
func startService(t *testing.T, nodes []*cluster.Node) *service {
	t.Helper()
	s, ctx := &service{}, t.Context()
	s.probe(ctx, nodes)
	go func() {
		for ctx.Err() == nil {
			time.Sleep(200 * time.Millisecond)
			s.probe(ctx, nodes)
		}
	}()
	var listeners []net.Listener
	for _, addr := range []*string{&s.addr, &s.producers} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { l.Close() })
		*addr, listeners = l.Addr().String(), append(listeners, l)
	}
	for i, l := range listeners {
		go s.accept(l, func() (net.Conn, error) { return s.dial(i == 0) })
	}
	return s
}

// startFronts runs an address before each node.
func startFronts(t *testing.T, nodes []*cluster.Node) *service {
	t.Helper()
	s := &service{}
	var renames []string
	for _, n := range nodes {
		var l net.Listener
		for l == nil || len(l.Addr().String()) != len(n.Redis) {
			var err error
			if l, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { l.Close() })
		}
		_, port, _ := net.SplitHostPort(l.Addr().String())
		_, behind, _ := net.SplitHostPort(n.Redis)
		s.fronts = append(s.fronts, l.Addr().String())
		// Not the digits alone: a job's id may have them.
		for _, form := range []string{"$5\r\n%s\r\n", "127.0.0.1 %s", ":%s"} {
			renames = append(renames, fmt.Sprintf(form, behind), fmt.Sprintf(form, port))
		}
		go s.accept(l, func() (net.Conn, error) { return net.DialTimeout("tcp", n.Redis, time.Second) })
	}
	s.renames = strings.NewReplacer(renames...)
	return s
}

func (s *service) accept(l net.Listener, dial func() (net.Conn, error)) {
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		go s.serve(conn, dial)
	}
}

// probe asks the nodes whether they are ready, as kubelet does.
func (s *service) probe(ctx context.Context, nodes []*cluster.Node) {
	var ready []string
	for _, n := range nodes {
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		req, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.HTTP+"/readyz", nil)
		if answer, err := http.DefaultClient.Do(req); err == nil {
			answer.Body.Close()
			if answer.StatusCode == http.StatusOK {
				ready = append(ready, n.Redis)
			}
		}
		cancel()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ready = ready
}

func (s *service) favour(node *atomic.Value) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.favoured = node
}

// keepNoTraces is for runs whose traffic would not fit in memory.
func (s *service) keepNoTraces() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.untraced = true
}

// dial connects to a node, the next one each time.
func (s *service) dial(worker bool) (net.Conn, error) {
	s.mu.Lock()
	ready := slices.Clone(s.ready)
	s.next++
	first := s.next
	if worker && s.favoured != nil {
		first = max(0, slices.IndexFunc(ready, func(addr string) bool { return addr == s.favoured.Load() }))
	}
	s.mu.Unlock()
	err := net.ErrClosed
	for i := range ready {
		var conn net.Conn
		if conn, err = net.DialTimeout("tcp", ready[(first+i)%len(ready)], time.Second); err == nil {
			return conn, nil
		}
	}
	return nil, err
}

// serve carries one connection.
func (s *service) serve(client net.Conn, dial func() (net.Conn, error)) {
	defer client.Close()
	node, err := dial()
	if err != nil {
		return
	}
	defer node.Close()
	w := &wire{node: node.RemoteAddr().String(), conn: node, worker: client.LocalAddr().String() == s.addr}
	s.mu.Lock()
	if w.untraced = s.untraced; !w.untraced {
		s.wires = append(s.wires, w)
	}
	s.mu.Unlock()
	go func() {
		w.end(w.carry(node, client, request, nil) == node)
		load.Vanish(node) // else the kernel may accept replies that nobody reads, and the node would count them as delivered
	}()
	w.end(w.carry(client, node, reply, s.renames) == node)
}

// carry copies what from sends, noted as what the kind says, until that side ends. It returns the side that ended first.
func (w *wire) carry(to, from net.Conn, kind kind, renames *strings.Replacer) (ended net.Conn) {
	buffer := make([]byte, 64<<10)
	for {
		n, err := from.Read(buffer)
		if n > 0 {
			data := buffer[:n]
			if renames != nil {
				data = []byte(renames.Replace(string(data)))
			}
			if !w.untraced {
				w.note(kind, data)
			}
			if ended == nil {
				if _, err := to.Write(data); err != nil {
					ended = to
				}
			}
		}
		switch {
		case err != nil && ended == nil:
			return from
		case err != nil || ended != nil && kind == request:
			return ended
		}
	}
}
