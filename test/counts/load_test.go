//go:build counts && linux

package counts

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/raw"
)

func TestMain(m *testing.M) { os.Exit(cluster.Main(m, func(testing.TB) {})) }

var (
	set  = []string{"SET", "key", strings.Repeat("v", 64)}
	get  = []string{"GET", "key"}
	push = []string{"LPUSH", "q", strings.Repeat("j", 500)}
	pop  = []string{"RPOP", "q"}
	wait = []string{"BRPOP", "q", "0"}
)

// A workload's prepare returns what sends about so many requests or pipelines, and the number of operations.
type workload interface {
	prepare(t testing.TB, n *cluster.Node, requests int) (run func(), operations float64)
}

// A load has so many clients for each of its commands. An operation is one of each command.
type load struct {
	clients, depth int
	commands       [][]string
}

func alone(depth int, command []string) load { return load{1, depth, [][]string{command}} }

// stock is what a load that begins with a command needs beforehand.
var stock = map[string][]string{"RPOP": push, "BRPOP": push, "GET": set}

func (l load) prepare(t testing.TB, n *cluster.Node, requests int) (run func(), operations float64) {
	if command := stock[l.commands[0][0]]; command != nil {
		fill, _ := load{l.clients, l.depth, [][]string{command}}.prepare(t, n, requests)
		fill()
	}
	pipelines := max(requests/l.clients, 1)
	var clients []func()
	for i := range l.clients * len(l.commands) {
		conn, request := raw.Connect(t, n.Redis).Conn, bytes.Repeat(raw.Encode(l.commands[i/l.clients]...), l.depth)
		clients = append(clients, func() {
			for range pipelines {
				if err := exchange(conn, request, l.depth); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	return func() {
		var all sync.WaitGroup
		for _, client := range clients {
			all.Go(client)
		}
		all.Wait()
	}, float64(l.clients * l.depth * pipelines)
}

func exchange(conn *raw.Conn, request []byte, replies int) error {
	conn.SetDeadline(time.Now().Add(raw.Patience))
	if _, err := conn.Write(request); err != nil {
		return err
	}
	for range replies {
		if v, err := conn.Receive(); err != nil || v.IsError() || v.Str == "" && v.Int == 0 && len(v.Elems) == 0 {
			return fmt.Errorf("%.20q: got %v, %v", request, v, err)
		}
	}
	return nil
}
