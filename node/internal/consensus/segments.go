package consensus

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/internal/cold"
	"github.com/trivetdb/trivet/node/internal/peer"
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
}

// segments copies the cold data of a snapshot to a member, before Raft sends the snapshot itself. Raft's
// transfer is all or nothing, and has one deadline.
type segments struct{ g *Group }

func (s segments) register() {
	s.g.cfg.Router.Handle(peer.CallOffer, peer.JSON(s.serveOffer))
	s.g.cfg.Router.Handle(peer.CallSegment, s.servePiece)
}

// sendAhead sends the segments that a member lacks, and returns a reader of the whole snapshot.
func (s segments) sendAhead(id raft.ServerID, addr raft.ServerAddress, q *raft.InstallSnapshotRequest, snapshot io.Reader) (io.Reader, error) {
	manifest, snapshot, err := cold.PeekManifest(snapshot)
	if err != nil || manifest == nil {
		return snapshot, err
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
	missing, err := peer.CallJSON[cold.Manifest](ctx, call, string(addr), peer.CallOffer, offer{string(id), q.Term, q.LastLogIndex, q.LastLogTerm, q.Size, manifest})
	if err != nil {
		return nil, fmt.Errorf("offer cold data: %w", err)
	}
	s.g.cfg.Log.Info("sending cold data to a member", "member", id, "bytes", missing.Bytes(), "of", manifest.Bytes())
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

func (s segments) serveOffer(o offer) (missing cold.Manifest, err error) {
	switch {
	case o.To != s.g.id:
		return nil, fmt.Errorf("this is %s, not %s", s.g.id, o.To)
	case o.Term < s.g.Term():
		return nil, errDeposed
	}
	log := storedLog{s.g.cfg.Dir}
	index, _ := log.snapshot()
	if term, ok := log.term(o.LastIndex); index >= o.LastIndex || ok && term == o.LastTerm {
		return nil, nil // see inbound.checkSnapshot
	}
	return s.g.cfg.Dir.ExpectSnapshot(o.Segments, o.Size)
}

func (s segments) servePiece(_ context.Context, body []byte) ([]byte, error) {
	if len(body) < 16 {
		return nil, errors.New("a piece of a segment without its place")
	}
	return nil, s.g.cfg.Dir.Cold().Receive(binary.LittleEndian.Uint64(body), int64(binary.LittleEndian.Uint64(body[8:])), body[16:])
}

// admit checks that this node has the segments of a snapshot that arrives, and keeps them until done is called.
// Raft would save the snapshot first, and only then find that it cannot be loaded.
func (s segments) admit(snapshot io.Reader) (all io.Reader, done func(installed bool), err error) {
	store := s.g.cfg.Dir.Cold()
	manifest, all, err := cold.PeekManifest(snapshot)
	if err != nil {
		return all, nil, err
	}
	release, err := store.Hold(manifest)
	return all, func(installed bool) {
		if installed {
			store.EndTransfer()
		}
		release()
	}, err
}
