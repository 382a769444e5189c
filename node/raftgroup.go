package node

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/transport"
)

// A raftGroup is the cluster as raft knows it, and this node in it. Open fills it in.
type raftGroup struct {
	id   raft.ServerID // of this node
	raft *raft.Raft
	mux  *transport.Mux // to the other members
}

// servers returns the members by the newest configuration in this node's log, which need not
// be committed yet.
func (g *raftGroup) servers() []raft.Server {
	f := g.raft.GetConfiguration()
	if f.Error() != nil {
		return nil
	}
	return f.Configuration().Servers
}

func (g *raftGroup) voters() int {
	voters := 0
	for _, s := range g.servers() {
		if s.Suffrage == raft.Voter {
			voters++
		}
	}
	return voters
}

// otherVoters returns the voters besides this node.
func (g *raftGroup) otherVoters() (ids []raft.ServerID) {
	for _, s := range g.servers() {
		if s.Suffrage == raft.Voter && s.ID != g.id {
			ids = append(ids, s.ID)
		}
	}
	return ids
}

// inConfiguration reports whether this node is a member, with or without a vote.
func (g *raftGroup) inConfiguration() bool {
	return slices.ContainsFunc(g.servers(), func(s raft.Server) bool { return s.ID == g.id })
}

// askTerm asks a member for its term. Another node at its address does not count: it may not
// know how the member has voted.
func (g *raftGroup) askTerm(ctx context.Context, s raft.Server) (uint64, error) {
	if s.ID == g.id {
		return g.raft.CurrentTerm(), nil
	}
	reply, err := g.mux.Link(string(s.Address)).Call(ctx, append([]byte{callTerm}, s.ID...))
	if err != nil {
		return 0, err
	}
	term, size := binary.Uvarint(reply)
	if size <= 0 {
		return 0, errors.New("answer ends too early")
	}
	return term, nil
}

// serveTerm answers askTerm. It refuses questions for another member, whose address this node
// may have.
func (g *raftGroup) serveTerm(id []byte) ([]byte, error) {
	if string(id) != string(g.id) {
		return nil, fmt.Errorf("this node is %s", g.id)
	}
	return binary.AppendUvarint(nil, g.raft.CurrentTerm()), nil
}
