package pressure

import (
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
)

// A Kind says what a frozen view is for. The kinds that are cheaper to lose come first.
type Kind int

// The kinds.
const (
	Read Kind = iota // is repeated without a view
	Digest
	Backup
	FullSync
	snapshot // is waited for, and never cancelled
)

func (k Kind) String() string {
	return [...]string{"read view", "digest", "backup", "full sync", "snapshot"}[k]
}

// A Resource is what a view keeps from being freed.
type Resource string

// The resources.
const (
	Memory Resource = "memory"
	Disk   Resource = "disk space"
)

// Cancelled is the error of work whose view was cancelled.
type Cancelled struct {
	Kind  Kind
	Short Resource
}

func (c Cancelled) Error() string {
	return fmt.Sprintf("the %v was cancelled because the node is short of %s: until it ends, a %[1]v keeps all data that writes or a restore replace meanwhile; "+
		"try again when there are fewer writes, or give the node more %[2]s", c.Kind, c.Short)
}

// Views has the frozen views that are being read. Each keeps the memory and the cold segments of all that has
// changed since it was taken. Its methods may be called concurrently. The zero value is ready for use.
type Views struct {
	Gauge   Gauge
	Log     *slog.Logger // may be nil
	garbage garbage

	snapshotGone atomic.Uint64 // the first collection that cannot have seen the last snapshot's view

	mu        sync.Mutex
	open      []*view
	cancelled map[Cancelled]uint64
}

// A view's fields are guarded by Views.mu.
type view struct {
	kind     Kind
	low      low
	cancel   func(error) // nil for a snapshot, and once it was called
	abandon  func()      // only of a snapshot
	released chan struct{}
}

// Stream has encode read a view, copies its output to w, and calls release as soon as encode has returned. If
// the view is cancelled, writes by encode fail, and the error is a Cancelled. Encode runs in a goroutine of its own,
// so that a client that does not read cannot keep the view. V may be nil.
func (v *Views) Stream(kind Kind, w io.Writer, encode func(io.Writer) error, release func()) error {
	if v == nil {
		defer release()
		return encode(w)
	}
	from, to := io.Pipe()
	held := v.add(kind, func(why error) { to.CloseWithError(why) })
	go func() {
		defer v.remove(held)
		defer release()
		to.CloseWithError(encode(pacedWriter{to, v}))
	}()
	_, err := io.CopyBuffer(w, from, make([]byte, 64<<10))
	from.Close()
	<-held.released
	return err
}

// A pacedWriter calls Pace before each write.
type pacedWriter struct {
	io.Writer
	views *Views
}

// Write implements io.Writer.
func (w pacedWriter) Write(b []byte) (int, error) {
	w.views.Pace(len(b))
	return w.Writer.Write(b)
}

// Read records the view of a long read until released is called. Cancel must not block.
func (v *Views) Read(cancel func()) (released func()) {
	held := v.add(Read, func(error) { cancel() })
	return func() { v.remove(held) }
}

// Snapshot records the view of a snapshot until released is called. Abandon releases it unless it is being
// written. Until then it may be waiting for entries, so they must not wait for it.
func (v *Views) Snapshot(abandon func()) (released func()) {
	held := v.enter(&view{kind: snapshot, abandon: abandon})
	return sync.OnceFunc(func() {
		v.snapshotGone.Store(v.Gauge.Read().Collections + 2) // the next may have begun already
		v.remove(held)
	})
}

// Inflated reports whether a reading may be high only because of a snapshot's view. Waiting for that frees more than
// eviction would.
func (v *Views) Inflated(now Reading) bool {
	return now.Collections < v.snapshotGone.Load() && now.Level < Critical || v.find(func(held *view) bool { return held.kind == snapshot }) != nil
}

// Busy reports whether a view is being read, or the heap is so large that collections are frequent.
func (v *Views) Busy() bool {
	return v.Gauge.Level() >= Tight || v.find(func(*view) bool { return true }) != nil
}

func (v *Views) add(kind Kind, cancel func(error)) *view {
	return v.enter(&view{kind: kind, cancel: cancel})
}

func (v *Views) enter(held *view) *view {
	held.low, held.released = v.Gauge.newLow(), make(chan struct{})
	v.mu.Lock()
	defer v.mu.Unlock()
	v.open = append(v.open, held)
	return held
}

func (v *Views) remove(held *view) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.open = slices.DeleteFunc(v.open, func(other *view) bool { return other == held })
	close(held.released)
}

// find returns the views that match. It calls match with the lock held.
func (v *Views) find(match func(*view) bool) (found []*view) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, held := range v.open {
		if match(held) {
			found = append(found, held)
		}
	}
	return found
}

// CancelNext cancels all views of the cheapest kind that has any, and reports whether there was one. It does not
// wait until they are released.
func (v *Views) CancelNext(short Resource) bool {
	for kind := range snapshot {
		if found := v.find(func(held *view) bool { return held.kind == kind && held.cancel != nil }); found != nil {
			v.cancel(found, short)
			return true
		}
	}
	return false
}

func (v *Views) cancel(views []*view, short Resource) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, held := range views {
		if held.cancel == nil {
			continue
		}
		why := Cancelled{held.kind, short}
		held.cancel(why)
		if held.cancel = nil; v.cancelled == nil {
			v.cancelled = map[Cancelled]uint64{}
		}
		if v.cancelled[why]++; v.Log != nil {
			v.Log.Warn(fmt.Sprintf("cancelled a %v, because this node is short of %s", held.kind, short), "heap", v.Gauge.Read().Live, "memory", v.Gauge.Memory)
		}
	}
}

// Cancellations returns how many views were cancelled, for each kind and resource.
func (v *Views) Cancellations() map[Cancelled]uint64 {
	v.mu.Lock()
	defer v.mu.Unlock()
	all := map[Cancelled]uint64{}
	for kind := range snapshot {
		for _, why := range []Cancelled{{kind, Memory}, {kind, Disk}} {
			all[why] = v.cancelled[why]
		}
	}
	return all
}
