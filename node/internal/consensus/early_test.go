package consensus

import (
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/internal/task"
)

// TestEarlyCommits follows what Raft is given of an entry that the leader has vouched for: its own index once a message of its
// term has reached it, and never an earlier one in its place.
func TestEarlyCommits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		messages := make(chan raft.RPC)
		f := newInbound(raft.RPCHeader{}, nil, emptyLog{}, nil)
		defer f.close()
		go f.run(messages)
		commits := func() uint64 {
			synctest.Wait()
			select {
			case rpc := <-f.out:
				return rpc.Command.(*raft.AppendEntriesRequest).LeaderCommitIndex
			default:
				return 0
			}
		}
		send := func(term, index, committed uint64) uint64 {
			q := &raft.AppendEntriesRequest{Term: term, PrevLogEntry: index - 1, LeaderCommitIndex: committed, Entries: []*raft.Log{{Index: index}}}
			messages <- raft.RPC{Command: q, RespChan: make(chan raft.RPCResponse, 1)}
			return commits()
		}
		vouch := func(term, index uint64) uint64 {
			f.synced.learn(term, index)
			task.Signal(f.commits.wanted)
			return commits()
		}
		for i, step := range []struct{ got, want uint64 }{
			{send(2, 5, 4), 4},
			{vouch(2, 5), 5},
			{vouch(2, 5), 0}, // Raft knows
			{vouch(2, 8), 0}, // it lacks the entry
			{send(2, 6, 5), 5},
			{send(2, 7, 5), 5}, // which may be of an older term
			{send(2, 8, 5), 8},
			{send(2, 7, 5), 5}, // Raft had refused that
			{vouch(2, 9), 0},
			{send(3, 9, 5), 5}, // another leader's entry
		} {
			if step.got != step.want {
				t.Errorf("step %d: Raft got the commit index %d, want %d", i, step.got, step.want)
			}
		}
	})
}
