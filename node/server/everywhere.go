package server

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/resp"
)

// The clients of one application are connected to several nodes, and may ask any node about
// the others. So some commands are answered for all members: the node that is asked has the
// others run the same command, and merges the replies.

// askTime is how long other members may take. What they know is left out then.
const askTime = 250 * time.Millisecond

// everywhere returns a command that runs on all members, and merges their replies. Run may
// use nothing of the session but its server, and must return the same errors on all nodes.
func everywhere(run localFunc, merge func(replies []resp.Value) resp.Value) localFunc {
	return func(s *session, args [][]byte) resp.Value {
		own := run(s, args)
		if s.proxy || own.IsError() {
			return own
		}
		others, _ := s.srv.elsewhere(s.ctx, args)
		return merge(append([]resp.Value{own}, others...))
	}
}

// elsewhere returns the replies of the other members to a command. It leaves out errors,
// since an older version may not know the command. Silent members may be running, but gave no answer in time.
func (s *Server) elsewhere(ctx context.Context, args [][]byte) (replies []resp.Value, silent int) {
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	words := resp.List()
	for _, arg := range args {
		words.Elems = append(words.Elems, resp.Str(string(arg)))
	}
	for _, answer := range s.opts.Backend.Ask(ctx, words.Append(nil, resp.Canonical)) {
		if v, _, err := resp.ParseValue(answer, resp.NoLimits); err != nil {
			silent++
		} else if !v.IsError() {
			replies = append(replies, v)
		}
	}
	return replies, silent
}

// shared are the commands that other members may ask for.
var shared = []string{
	"client|kill", "client|list", "client|pause", "client|unblock", "client|unpause",
	"pubsub|channels", "pubsub|numpat", "pubsub|numsub", "pubsub|shardchannels", "pubsub|shardnumsub",
	"raft|history",
}

// Answer runs a command on this node's clients for another member; see Backend.Ask. That
// member has checked that its client may run it. The session that it makes has no connection:
// a command that needs one must not be in shared.
func (s *Server) Answer(question []byte) ([]byte, error) {
	words, _, err := resp.ParseValue(question, resp.DefaultLimits)
	if err != nil {
		return nil, err
	}
	var args [][]byte
	for _, w := range words.Elems {
		args = append(args, []byte(w.Str))
	}
	if len(args) == 0 {
		return nil, errors.New("empty request from a peer")
	}
	if string(args[0]) == askCounts {
		v := s.clientCounts()
		return v.Append(nil, resp.Canonical), nil
	}
	r := s.table.Of(args)
	if r == nil || !slices.Contains(shared, r.Full) || !r.ArityOK(len(args)) {
		return nil, errors.New("a peer sent a command that it may not run here")
	}
	v := s.funcs[r.Index](&session{srv: s, link: link{ctx: s.ctx}, origin: origin{proxy: true}}, args)
	return v.Append(nil, resp.Canonical), nil
}

// union merges lists of names.
func union(replies []resp.Value) resp.Value {
	var names []string
	for _, v := range replies {
		for _, e := range v.Elems {
			names = append(names, e.Str)
		}
	}
	slices.Sort(names)
	return resp.Strs(slices.Compact(names)...)
}

// first is for commands that answer the same on all members.
func first(replies []resp.Value) resp.Value { return replies[0] }

// sums adds integers, also those that follow names in a list.
func sums(replies []resp.Value) resp.Value {
	sum := replies[0]
	sum.Elems = slices.Clone(sum.Elems)
	for _, v := range replies[1:] {
		sum.Int += v.Int
		for i := range min(len(v.Elems), len(sum.Elems)) {
			sum.Elems[i].Int += v.Elems[i].Int
		}
	}
	return sum
}

// joined concatenates texts.
func joined(replies []resp.Value) resp.Value {
	var all strings.Builder
	for _, v := range replies {
		all.WriteString(v.Str)
	}
	return resp.Text(all.String())
}

// askCounts asks for clientCounts. It is not a command.
const askCounts = "COUNTS"

// clientCounts returns the number of clients of this node, the number of blocked ones, and
// lists of digests of the keys that these wait for: of all keys, and of those whose
// deletion ends the wait. Last comes 1 if the node is not paused. Older versions have only the first two.
func (s *Server) clientCounts() resp.Value {
	all, gone := resp.List(), resp.List()
	for _, se := range s.conns.list() {
		b := se.blocked.Load()
		if b == nil || b.row == nil {
			continue
		}
		w, _ := fsm.WaitOf(b.row.Command, b.args)
		for _, key := range w.Keys {
			name := binary.AppendUvarint(nil, uint64(b.db))
			digest := resp.Int(int64(xxhash.Sum64(append(name, key...))))
			all.Elems = append(all.Elems, digest)
			if w.Kind == fsm.WaitGroup {
				gone.Elems = append(gone.Elems, digest)
			}
		}
	}
	unpaused := resp.Int(1)
	if _, rest := s.pause.left(); rest > 0 {
		unpaused = resp.Int(0)
	}
	return resp.List(resp.Int(int64(s.conns.total())), resp.Int(s.counts.Blocked.Load()), all, gone, unpaused)
}

// otherCounts returns the clientCounts of the other members, and how many of them are silent.
func (s *Server) otherCounts() (answers []resp.Value, silent int) {
	return s.elsewhere(s.ctx, [][]byte{[]byte(askCounts)})
}

// unpausedIn counts the answers to askCounts that say that their node is not paused.
func unpausedIn(answers []resp.Value) (n int) {
	for _, v := range answers {
		if len(v.Elems) > 4 {
			n += int(v.Elems[4].Int)
		}
	}
	return n
}

// distinctAt counts the different integers in the lists at a place in the answers.
func distinctAt(answers []resp.Value, at int) int {
	found := map[int64]bool{}
	for _, v := range answers {
		if len(v.Elems) > at {
			for _, e := range v.Elems[at].Elems {
				found[e.Int] = true
			}
		}
	}
	return len(found)
}
