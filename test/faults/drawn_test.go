package faults

import (
	_ "embed"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/spec"
)

//go:embed everything.txt
var serverCommands string

// never are the commands that are not sent with any words: they end a node, change the
// cluster, or take away the data of the other clients.
var never = []string{"SHUTDOWN", "FAILOVER", "DEBUG", "RAFT|KEEP", "RAFT|REMOVE", "RAFT|PROMOTE", "RAFT|TRANSFER", "RAFT|RESTORE",
	"REPLICAOF", "SLAVEOF", "RAFT|FOLLOW", "FLUSHALL", "SWAPDB"}

// harmless are the other commands that may change the cluster. A new one must be put in either list.
var harmless = []string{"RAFT|BACKUP", "RAFT|UNFOLLOW", "PSYNC", "SYNC"}

// drawnRows returns the commands that the upgrade tests send with random words.
func drawnRows() (rows []*spec.Row) {
	for _, s := range spec.All() {
		line := "\n" + strings.ReplaceAll(s.Name, "|", " ") + " "
		if !strings.HasPrefix(s.Name, "CLASSIC|") && s.Flags&spec.Internal == 0 && !slices.Contains(never, s.Name) && !strings.Contains(serverCommands, line) {
			rows = append(rows, s)
		}
	}
	return rows
}

// Random words once in a while make a valid address, so a command like REPLICAOF breaks only a rare run.
func TestCommandsThatChangeTheClusterAreSorted(t *testing.T) {
	for _, s := range drawnRows() {
		if s.Changes && !slices.Contains(harmless, s.Name) {
			t.Errorf("%s changes the cluster: add it to never, to harmless or to everything.txt", s.Name)
		}
	}
}
