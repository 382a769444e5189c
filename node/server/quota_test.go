package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// One team's workers fill the reserve of its database with results. The other team is behind the same proxy.
func TestFullDatabaseHoldsBackNoOther(t *testing.T) {
	onNode(t, func(t *testing.T, n fullNode) {
		n.write("RPUSH", append([]string{"q"}, slices.Repeat([]string{"job"}, 2000)...)...)
		worker, other := n.from("proxy"), n.from("proxy")
		worker.ask(`CONFIG SET db-maxmemory "0=100 1=1mb"`, "+OK\r\n")
		other.ask("SELECT 1", "+OK\r\n")
		for done := 0; !nullOf(worker.value("BRPOP q 5")); done++ {
			if v := worker.value(fmt.Sprint("SET result:", done, " ", strings.Repeat("r", 10_000))); v.IsError() {
				t.Fatalf("result %d: %v", done, v)
			}
			for _, line := range []string{"LPUSH q job", "BRPOP q 1", "SET result x"} {
				if v, took := timed(other, line, 1); v.IsError() || nullOf(v) || took > 0 {
					t.Fatalf("%s in the other database: %v after %v", line, v, took)
				}
			}
		}
		if used := n.opts.Hold().ReserveOf(0).Used; used < 0.75 || used > 0.77 || n.Admission().HoldsJobs() {
			t.Errorf("the workers have stopped with %v of the reserve used", used)
		}
		other.ask(`CONFIG SET db-maxmemory "+ 0=10mb"`, "+OK\r\n")
		if nullOf(worker.value("BRPOP q 5")) {
			t.Error("the workers do not go on")
		}
	})
}

// What a producer may store before it is known as one must fit into a small reserve.
func TestReconnectingProducerLeavesTheReserve(t *testing.T) {
	onNode(t, func(t *testing.T, n fullNode) {
		n.from("operator").ask("CONFIG SET db-maxmemory 0=100", "+OK\r\n")
		for i, stored := 0, true; stored; i++ {
			app := n.from("app")
			stored = !app.value(fmt.Sprint("HSET sessions ", i, " ", strings.Repeat("x", 15_000))).IsError()
			app.Close()
		}
		if used := n.opts.Hold().ReserveOf(0).Used; used > 0.1 {
			t.Errorf("it has used %v of the reserve", used)
		}
	})
}

func TestInfoShowsOnlyTheUsersDatabases(t *testing.T) {
	onNode(t, func(t *testing.T, n fullNode) {
		w := n.from("a")
		w.value("COPY q q DB 1")
		w.ask("ACL SETUSER team on nopass db=1 ~* +@all", "+OK\r\n")
		w.ask("AUTH team x", "+OK\r\n")
		info := w.value("INFO keyspace databases").Str
		if !strings.Contains(info, "db1:") || !strings.Contains(info, "database_1:") || strings.Contains(info, "0:keys") {
			t.Error(info)
		}
	})
}
