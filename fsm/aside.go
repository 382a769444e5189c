package fsm

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/value"
)

// An aside keeps a state's keys on disk while those of a restore are decoded, since both may not fit into
// memory together. If the restore is refused, they come back. Whether a node does this never shows in a result.
type aside struct {
	tx       *Tx
	image    []value.Blob // nil while the keys are in memory
	segments []*value.Segment
}

var errAsideUndone = errors.New("a restore failed while the previous data were on disk")

// isolateRestore is called before LOAD|END. It makes what came before final, and gives each later command of the
// entry a savepoint of its own. So no rollback needs the data that the restore replaces.
func (s *State) isolateRestore(a *applying) {
	if a.broken == nil {
		a.broken = &broken{}
	}
	s.store.Entry.EndsWindow, s.store.Entry.Isolated = true, true
}

// put moves the keys to disk, if this node can.
func (a *aside) put() {
	s := a.tx.Store()
	if s.Keys.Eviction.Store == nil || !s.Entry.Isolated || s.Keys.Count() == 0 {
		return
	}
	if s.Displaced != nil {
		defer s.Displaced()
	}
	view, used := s.Keys.Freeze(), map[*value.Segment]bool{}
	defer view.Release()
	view.SumStubs(func(segment *value.Segment, _, _ int) { used[segment] = true })
	a.segments = slices.Collect(maps.Keys(used))
	e := value.NewEncoder(a)
	e.WriteImage(a.segments)
	view.EncodeKeys(e)
	e.Byte(0)
	_ = e.Finish()                                                                // Write returns no error
	s.Keys.Undo.OnUndo(func() { panic(value.StorageFault{Err: errAsideUndone}) }) // the node replays its log instead
	s.Keys.Exchange(new(keyspace.Empty()))
}

// Write implements io.Writer for the image.
func (a *aside) Write(b []byte) (int, error) {
	if a.image = append(a.image, value.NewBlob(b, partSpiller(a.tx.Store()))); a.tx.Progress != nil {
		a.tx.Progress(cost.Limit)
	}
	return len(b), nil
}

// bringBack reverses put.
func (a *aside) bringBack() {
	if a.image == nil {
		return
	}
	keys, back := &a.tx.Store().Keys, keyspace.Empty()
	back.Index, back.Level, back.Eviction = keys.Index, keys.Level, keys.Eviction
	d := value.NewDecoder(&partReader{parts: a.image, progress: a.tx.Progress}, ErrDamaged)
	d.ReadImage(a.segments)
	loader := back.NewLoader(d, keyspace.Space{})
	for mark := d.Byte(); mark != 0 && d.Err == nil; mark = d.Byte() {
		loader.Database(mark, func(int, string, *keyspace.Object) string { return "" })
	}
	if d.Finish(); d.Err != nil {
		panic(value.StorageFault{Err: fmt.Errorf("%w: %w", errAsideUndone, d.Err)})
	}
	keys.Exchange(&back)
}
