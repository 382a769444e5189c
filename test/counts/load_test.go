//go:build servers && linux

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
	push = []string{"LPUSH", "q", strings.Repeat("j", 500)}
	pop  = []string{"RPOP", "q"}
	wait = []string{"BRPOP", "q", "0"}
)

// A load has so many clients for each of its commands. An operation is one of each command.
type load struct {
	name           string
	clients, depth int
	commands       [][]string
	stocked        bool // its jobs are pushed beforehand
}

// prepare connects, and returns what makes each client send so many pipelines, and the number of operations.
func (l load) prepare(t testing.TB, n *cluster.Node, pipelines int) (run func(), operations float64) {
	if l.stocked {
		stock, _ := load{clients: l.clients, depth: l.depth, commands: [][]string{push}}.prepare(t, n, pipelines)
		stock()
	}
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
