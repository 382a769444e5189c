package consensus

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/internal/cold"
	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/store"
	"github.com/trivetdb/trivet/node/internal/task"
)

// segmentTimeout is how long a member may take to store a piece of a segment, or to answer an offer.
const segmentTimeout = time.Minute

// An offer tells a member which segments a snapshot refers to.
type offer struct {
	To                  string // the member's ID
	Term                uint64 // of the leader
	LastIndex, LastTerm uint64 // of the snapshot
	Size                int64  // of the snapshot, without the segments
	Segments            cold.Manifest
	Timeline            store.Timeline `json:",omitempty"` // the leader's
	Dispensable         bool           // a majority answers without the member
}

// An answer is the reply to an offer.
type answer struct {
	Missing cold.Manifest
	// Outgrown says that the snapshot fits on the member's disk only in place of its own data.
	Outgrown bool
}

// ErrOutgrown is why a follower deletes its data and joins anew.
var ErrOutgrown = errors.New("the disk cannot hold both the leader's data and this node's outdated data, so the node deletes its own and joins as a new member")

// segments copies the cold data of a snapshot to a member, before Raft sends the snapshot itself. Raft's
// transfer is all or nothing, and has one deadline.
type segments struct{ g *Group }

// sendAhead sends the segments that a member lacks, and returns a reader of the whole snapshot.
func (s segments) sendAhead(id raft.ServerID, addr raft.ServerAddress, q *raft.InstallSnapshotRequest, snapshot io.Reader) (io.Reader, error) {
	manifest, snapshot, err := cold.PeekManifest(snapshot)
	if err != nil {
		return nil, err
	}
	store := s.g.cfg.Dir.Cold()
	release, err := store.Hold(manifest) // fails if a newer snapshot has replaced this one; Raft tries again
	if err != nil {
		return nil, err
	}
	defer release()
	ctx, cancel := s.context(q.Term)
	defer cancel()
	call := func(ctx context.Context, addr string, request []byte) ([]byte, error) {
		ctx, cancel := context.WithTimeout(ctx, segmentTimeout)
		defer cancel()
		return s.g.cfg.Call(ctx, addr, request)
	}
	missing, err := s.offer(ctx, call, string(addr), offer{
		To: string(id), Term: q.Term, LastIndex: q.LastLogIndex, LastTerm: q.LastLogTerm, Size: q.Size, Segments: manifest,
		Timeline: s.g.cfg.Dir.Timeline(),
	})
	if err != nil {
		return nil, fmt.Errorf("offer cold data: %w", err)
	}
	if manifest != nil {
		s.g.cfg.Log.Info("sending cold data to a member", "member", id, "bytes", missing.Bytes(), "of", manifest.Bytes())
	}
	wanted := make(map[cold.Entry]bool, len(missing))
	for _, e := range missing {
		wanted[e] = true
	}
	for _, e := range manifest {
		if !wanted[e] {
			continue
		}
		if err := store.Send(e, func(offset int64, piece []byte) error {
			request := binary.LittleEndian.AppendUint64([]byte{peer.CallSegment}, e.ID)
			request = binary.LittleEndian.AppendUint64(request, uint64(offset))
			_, err := call(ctx, string(addr), append(request, piece...))
			return err
		}); err != nil {
			return nil, fmt.Errorf("send cold data: %w", err)
		}
	}
	return snapshot, nil
}

// offer returns the segments that a member lacks. A member without room for them may start afresh, as if it had
// lost its disk. It lacks the snapshot's last entry, so a majority without it has all that it has acknowledged.
// But only a majority that answers can replace it.
func (s segments) offer(ctx context.Context, call peer.Client, addr string, o offer) (missing cold.Manifest, err error) {
	a, err := peer.CallJSON[answer](ctx, call, addr, peer.CallOffer, o)
	if err == nil && a.Outgrown && s.majorityWithout(ctx, o.To) {
		o.Dispensable = true
		a, err = peer.CallJSON[answer](ctx, call, addr, peer.CallOffer, o)
	}
	if err == nil && a.Outgrown {
		err = errors.New("the member's disk is too full for a snapshot, and it cannot delete its old data until a majority answers without it; start any voter that is down, or enlarge its volume")
	}
	return a.Missing, err
}

// majorityWithout reports whether most voters answer, not counting one member.
func (s segments) majorityWithout(ctx context.Context, id string) bool {
	members := s.g.Members()
	answers := s.g.cfg.Peers.Survey(ctx, members)
	voters, alive := peer.CountVoters(members, func(m peer.Member) bool {
		status, ok := answers[m.ID]
		return m.ID == s.g.id || ok && m.ID != id && !status.Diverged && !status.Damaged
	})
	return alive > voters/2
}

// context ends soon after this node stops leading in a term. Raft waits for its replication when it shuts down.
func (s segments) context(term uint64) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		for s.g.leadsIn(term) && !s.g.Quarantined() && task.Sleep(ctx, 100*time.Millisecond) == nil {
		}
		cancel()
	}()
	return ctx, cancel
}

// Stranded reports whether this node, which has applied the log up to an index, needs a snapshot that its disk has no room for.
func (g *Group) Stranded(applied uint64) bool { return g.refused.Load() > applied }

func (s segments) serveOffer(o offer) (answer, error) {
	switch {
	case o.To != s.g.id:
		return answer{}, fmt.Errorf("this is %s, not %s", s.g.id, o.To)
	case o.Term < s.g.Term():
		return answer{}, nil // the leader learns the later term only from Raft's refusal of the snapshot itself
	}
	dir := s.g.cfg.Dir
	if err := s.g.forks.checkSnapshot(o.Term, o.LastIndex, o.LastTerm, o.Timeline); err != nil {
		return answer{}, err
	}
	if !needsSnapshot(storedLog{dir}, s.g.damaged(), o.LastIndex, o.LastTerm) {
		return answer{}, nil
	}
	missing, outgrown, err := dir.ExpectSnapshot(o.LastIndex, o.Segments, o.Size)
	if s.g.refused.Store(0); errors.Is(err, syscall.ENOSPC) {
		s.g.refused.Store(o.LastIndex)
	}
	switch {
	case !outgrown:
		return answer{Missing: missing}, err
	case !o.Dispensable:
		return answer{Outgrown: true}, nil
	}
	s.g.cfg.Restart(ErrOutgrown, dir.Erase)
	return answer{}, ErrOutgrown
}

func (s segments) servePiece(_ context.Context, body []byte) ([]byte, error) {
	if len(body) < 16 {
		return nil, errors.New("malformed part of a cold data segment")
	}
	return nil, s.g.cfg.Dir.Cold().Receive(binary.LittleEndian.Uint64(body), int64(binary.LittleEndian.Uint64(body[8:])), body[16:])
}

// admit checks that this node has the segments of a snapshot that arrives, and keeps them until done is called.
// Raft would save the snapshot first, and only then find that it cannot be loaded.
func (s segments) admit(snapshot io.Reader) (all io.Reader, done func(), err error) {
	manifest, all, err := cold.PeekManifest(snapshot)
	if err != nil {
		return all, nil, err
	}
	done, err = s.g.cfg.Dir.Cold().Hold(manifest)
	return all, done, err
}
