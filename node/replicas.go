package node

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/server"
)

// Followers implements server.Operator. Raft does not say how much of the log each follower
// holds, so they are asked what they have applied. Index 0 means that the client has written
// nothing, and all followers count, as in Redis.
func (n *Node) Followers(ctx context.Context, index uint64, enough int) int {
	holds := map[raft.ServerID]bool{}
	for wait := 2 * time.Millisecond; ; wait = min(2*wait, 100*time.Millisecond) {
		servers := n.servers()
		voters := 0
		for _, s := range servers {
			if s.Suffrage == raft.Voter {
				voters++
			}
		}
		sure := voters / 2 // a majority holds what was acknowledged, the leader among them
		if index == 0 {
			sure = max(0, len(servers)-1)
		}
		if enough <= sure || ctx.Err() != nil {
			return sure
		}
		n.trans.pacer.Hurry()
		count := 0
		n.askApplied(ctx, servers, index, holds)
		to, _ := n.leaders.Current()
		for _, s := range servers {
			if holds[s.ID] && s.ID != to.ID {
				count++
			}
		}
		count = max(sure, min(count, len(servers)-1))
		if count >= enough || pause(ctx, wait) != nil {
			return count
		}
	}
}

// askApplied notes which members have applied the entry at index. Those that are known to
// have it are not asked again.
func (n *Node) askApplied(ctx context.Context, servers []raft.Server, index uint64, holds map[raft.ServerID]bool) {
	var mu sync.Mutex
	var wait sync.WaitGroup
	for _, s := range servers {
		mu.Lock()
		known := holds[s.ID]
		mu.Unlock()
		if known {
			continue
		}
		wait.Go(func() {
			if n.appliedBy(ctx, s) >= index {
				mu.Lock()
				defer mu.Unlock()
				holds[s.ID] = true
			}
		})
	}
	wait.Wait()
}

// appliedBy returns how far a member is, 0 where it does not answer in time. This is no sign
// of the member's health, since ctx may end at any time.
func (n *Node) appliedBy(ctx context.Context, s raft.Server) uint64 {
	if s.ID == n.id {
		return n.machine.applied.load()
	}
	ctx, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
	defer cancel()
	h, err := callJSON[hello](ctx, n, s.Address, callHello, struct{}{})
	if err != nil || h.ID != string(s.ID) {
		return 0
	}
	return h.Applied
}

// A member counts as connected if it has answered within heardWithin. The leader asks all
// twice a second.
const heardWithin = 3 * time.Second

// Replicas implements server.Operator.
func (n *Node) Replicas() []server.Member {
	servers := n.servers()
	n.peers.known.mu.Lock()
	defer n.peers.known.mu.Unlock()
	var members []server.Member
	for _, s := range servers {
		if m, ok := n.peers.known.last[s.ID]; ok && s.ID != n.id && time.Since(n.peers.known.heard[s.ID]) < heardWithin {
			members = append(members, m)
		}
	}
	return members
}

// Save implements server.Operator.
func (n *Node) Save(context.Context) error {
	err := n.snapshots.take(n.snapshots.limit())
	if errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return nil
	}
	return err
}

// savedAt returns when a snapshot was taken, in Unix seconds. Raft puts that into its name.
// 0 means that the name does not say.
func savedAt(id string) int64 {
	milliseconds, _ := strconv.ParseInt(id[strings.LastIndexByte(id, '-')+1:], 10, 64)
	return milliseconds / 1000
}

// Ask implements server.Backend.
func (n *Node) Ask(ctx context.Context, question []byte) (answers [][]byte) {
	var mu sync.Mutex
	var asked sync.WaitGroup
	for _, s := range n.servers() {
		if s.ID == n.id {
			continue
		}
		asked.Go(func() {
			answer, err := n.mux.Link(string(s.Address)).Call(ctx, append([]byte{callAsk}, question...))
			if err != nil {
				return // it is away, or its version does not know the question
			}
			mu.Lock()
			defer mu.Unlock()
			answers = append(answers, answer)
		})
	}
	asked.Wait()
	return answers
}
