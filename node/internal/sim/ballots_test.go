package sim

import (
	"bytes"
	"sync"

	"github.com/hashicorp/go-msgpack/v2/codec"

	"github.com/trivetdb/trivet/node/internal/sim/safety"
)

// ballots reads elections off the network, so that the checker sees the votes that candidates get
// and not only those that voters store. hashicorp/raft writes each message in one piece: a request
// is a byte for its type and a map in MessagePack, a response is an error text and a map.
type ballots struct {
	checker *safety.Checker

	mu      sync.Mutex
	asked   map[string]ballot // by the address of the candidate's connection
	granted int
}

const requestVote = 1 // the type of the message

// A ballot has the fields of RequestVoteRequest and RequestVoteResponse that matter here.
type ballot struct {
	ID, Addr []byte // of the sender
	Term     uint64
	Granted  bool
}

// tap sees each write to a connection.
func (b *ballots) tap(from, to string, data []byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	var m ballot
	if request, waiting := b.asked[to]; waiting {
		delete(b.asked, to)
		var failure string
		in := codec.NewDecoderBytes(data, &codec.MsgpackHandle{})
		if in.Decode(&failure) == nil && in.Decode(&m) == nil && failure == "" && m.Granted {
			b.granted++
			b.checker.Granted(string(m.ID), request.Term, string(request.Addr))
		}
	} else if data[0] == requestVote && bytes.Contains(data, []byte("LastLogTerm")) {
		if codec.NewDecoderBytes(data[1:], &codec.MsgpackHandle{}).Decode(&m) == nil {
			b.asked[from] = m
		}
	}
}

// count returns how many votes were granted.
func (b *ballots) count() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.granted
}
