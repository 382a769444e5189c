package consensus

import (
	"io"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
)

// TestSnapshotStalls has the leader freeze at various points of a snapshot. The others must elect a new one.
func TestSnapshotStalls(t *testing.T) {
	for _, sent := range []int{0, 100, 100 << 10} {
		t.Run(strconv.Itoa(sent), func(t *testing.T) { run(t, 3, stallAfter(sent)) })
	}
}

func stallAfter(sent int) func(*testing.T, *cluster) {
	return func(t *testing.T, c *cluster) {
		leader := c.leader()
		leader.writeSome(4)
		c.agree()
		rest := c.others(leader)
		silence, resume := io.Pipe()
		defer resume.Close()
		responses := make(chan raft.RPCResponse, 1)
		go rest[0].in.receive(raft.RPC{
			Command: &raft.InstallSnapshotRequest{
				RPCHeader: leader.header(), SnapshotVersion: raft.SnapshotVersionMax, Term: leader.Term(), Size: 1 << 20,
				LastLogIndex: leader.LastIndex() + 100, LastLogTerm: leader.Term(), Configuration: raft.EncodeConfiguration(raft.Configuration{}),
			},
			Reader: io.MultiReader(strings.NewReader(strings.Repeat("s", sent)), silence), RespChan: responses,
		})
		synctest.Wait()
		leader.kill()
		c.leaderOf(rest...).writeSome(1)
		if len(responses) > 0 {
			t.Error("the transport got its response while the connection was still being read")
		}
		resume.Close()
		if r := <-responses; r.Error == nil && r.Response.(*raft.InstallSnapshotResponse).Success {
			t.Error("a part of a snapshot was accepted")
		}
	}
}
