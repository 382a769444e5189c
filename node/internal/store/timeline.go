package store

import (
	"cmp"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"os"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/internal/vfs"
)

// An Epoch says that the entries from First to Last are committed, and were written in one term. The term
// may have further entries on either side.
type Epoch struct {
	Term, First, Last uint64
	// Sum identifies the term's first command, which has a random seed, or is 0 if that is not known. Nodes
	// that have forgotten a term can hold it a second time.
	Sum uint64 `json:",omitempty"`
}

// Contradicts reports whether two epochs cannot be parts of one log.
func (e Epoch) Contradicts(other Epoch) bool {
	switch {
	case e.Term == 0 || other.Term == 0:
		return false
	case e.Term < other.Term:
		return e.Last >= other.First
	case e.Term > other.Term:
		return other.Last >= e.First
	}
	return e.Sum != 0 && other.Sum != 0 && e.Sum != other.Sum
}

// A Timeline is what a node knows of the committed log, also of the part that snapshots have replaced. It
// is ordered by term, and may have gaps.
type Timeline []Epoch

// Contradicts reports whether two timelines cannot be those of one log.
func (t Timeline) Contradicts(other Timeline) bool {
	return slices.ContainsFunc(t, func(e Epoch) bool { return slices.ContainsFunc(other, e.Contradicts) })
}

const (
	timelineName = "timeline"
	keptTerms    = 256
	epochSize    = 4*8 + sumSize
)

// A timelineFile has a slot for each of the latest terms. It is written without a sync. An epoch is true
// whenever it was written, so a loss of power only makes the node know less.
type timelineFile struct {
	mu     task.Mutex
	file   vfs.File
	mem    []byte // nil if the file is not mapped
	unmap  func() error
	slots  [keptTerms]Epoch
	newest Epoch
	buf    [epochSize]byte
}

// openTimeline reads the file. Slots that cannot be read are empty.
func openTimeline(files vfs.FS, path string) (*timelineFile, error) {
	f, err := files.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	t := &timelineFile{mu: task.NewMutex(), file: f}
	all := make([]byte, keptTerms*epochSize)
	_, err = f.ReadAt(all, 0)
	if errors.Is(err, io.EOF) {
		_, err = f.WriteAt(all, 0) // so that the slots have their space when the disk is full
	}
	if err == nil {
		t.mem, t.unmap, _ = vfs.Map(f, len(all))
	}
	for b := range slices.Chunk(all, epochSize) {
		number := func(i int) uint64 { return binary.LittleEndian.Uint64(b[8*i:]) }
		e := Epoch{Term: number(0), First: number(1), Last: number(2), Sum: number(3)}
		if string(t.encode(e)) == string(b) {
			t.remember(e)
		}
	}
	return t, nil
}

func (t *timelineFile) encode(e Epoch) []byte {
	b := t.buf[:0]
	for _, n := range [...]uint64{e.Term, e.First, e.Last, e.Sum} {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

func (t *timelineFile) remember(e Epoch) {
	t.slots[e.Term%keptTerms] = e
	if e.Term >= t.newest.Term {
		t.newest = e
	}
}

// add merges an epoch with what is known of its term, and returns the newest epoch.
func (t *timelineFile) add(e Epoch) (newest Epoch) {
	t.mu.Lock()
	defer t.mu.Unlock()
	known := t.slots[e.Term%keptTerms]
	if known.Term == e.Term {
		e = Epoch{e.Term, min(known.First, e.First), max(known.Last, e.Last), cmp.Or(known.Sum, e.Sum)}
	}
	if known.Term > e.Term || known == e {
		return t.newest
	}
	t.remember(e)
	record, at := t.encode(e), int64(e.Term%keptTerms*epochSize)
	if t.mem == nil || !poke(t.mem[at:], record) {
		_, _ = t.file.WriteAt(record, at) // at worst the next process knows less
	}
	return t.newest
}

func (t *timelineFile) epochs() (all Timeline) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, e := range t.slots {
		if e.Term > 0 {
			all = append(all, e)
		}
	}
	slices.SortFunc(all, func(a, b Epoch) int { return cmp.Compare(a.Term, b.Term) })
	return all
}

func (t *timelineFile) close() (err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.mem != nil {
		t.mem, err = nil, t.unmap()
	}
	return errors.Join(err, t.file.Close())
}

// Committed returns the newest epoch of the Timeline, or the zero Epoch.
func (d *Dir) Committed() Epoch {
	s := d.NewestSnapshot()
	return d.timeline.add(Epoch{Term: s.Term, First: s.Index, Last: s.Index})
}

// Timeline returns what this node knows to be committed, whichever process has learned it.
func (d *Dir) Timeline() Timeline {
	d.Committed() // takes in the snapshot
	return d.timeline.epochs()
}

// NoteCommitted records that a command in the log is committed. It does not wait for the disk.
func (d *Dir) NoteCommitted(command *raft.Log) {
	known := d.Committed()
	e := Epoch{Term: command.Term, First: command.Index, Last: command.Index}
	// Raft's own entries before it are not applied. One of them begins each term.
	var own raft.Log
	for index := command.Index - 1; index > known.Last; index-- {
		if d.Log().GetLog(index, &own) != nil || own.Type == raft.LogCommand {
			break
		}
		d.timeline.add(Epoch{Term: own.Term, First: index, Last: index})
		if own.Type == raft.LogNoop && own.Term == command.Term {
			e.Sum = command.Index<<32 | uint64(crc32.Checksum(command.Data, castagnoli))
		}
	}
	d.timeline.add(e)
}

// LearnTimeline fills the gaps in this node's timeline from the leader's, which must not contradict it.
// Entries that this node has yet to reach are left out.
func (d *Dir) LearnTimeline(leaders Timeline) {
	reached := d.Committed().Last
	for _, e := range leaders {
		if e.First <= reached {
			e.Last = min(e.Last, reached)
			d.timeline.add(e)
		}
	}
}
