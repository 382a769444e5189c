package replication

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/backup"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/internal/pressure"
	"github.com/trivetdb/trivet/node/internal/psync"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/resp"
)

// FeederConfig is what a Feeder needs.
type FeederConfig struct {
	Node
	Backlog *Backlog
	Views   *pressure.Views // may be nil
	// Freeze returns a view with all that was acknowledged, and the header of its backup.
	Freeze func(context.Context) (*fsm.Frozen, backup.Header, error)
}

// A Feeder serves the external replicas of one node. It implements backend.Feeder.
type Feeder struct {
	cfg           FeederConfig
	full, resumed atomic.Uint64
	brake         syncBrake

	mu       sync.Mutex
	replicas []*attached
}

// NewFeeder returns a Feeder without replicas.
func NewFeeder(cfg FeederConfig) *Feeder { return &Feeder{cfg: cfg} }

// An attached is a replica that is being served.
type attached struct {
	backend.SyncRequest
	conn   net.Conn
	cancel context.CancelCauseFunc
	acked  chan struct{}
	offset atomic.Int64 // that it has acknowledged
	heard  atomic.Int64 // when it last sent or took something, in Unix nanoseconds
	online atomic.Int64 // when its stream began, in Unix nanoseconds; 0 before that
}

// addr returns where the replica serves clients, if it has told its port.
func (r *attached) addr() string {
	if r.Port == 0 {
		return r.conn.RemoteAddr().String()
	}
	return net.JoinHostPort(r.host(), strconv.Itoa(r.Port))
}

func (r *attached) host() string {
	host, _, _ := net.SplitHostPort(r.conn.RemoteAddr().String())
	return host
}

// name is the same for all connections of a replica.
func (r *attached) name() string {
	return cmp.Or(fmt.Sprintf("%.128s", r.Cluster), net.JoinHostPort(r.host(), strconv.Itoa(r.Port)))
}

func (r *attached) writer() timedWriter {
	if r.Archive {
		return timedWriter{r.conn, archivePatience}
	}
	return timedWriter{r.conn, silence}
}

// gather is how long effects are collected before they are sent, which saves system calls.
const gather = 10 * time.Millisecond

var errOwnPrimary = backend.SyncRefusal("NOMASTERLINK Can't SYNC while not connected with my master")

// Feed implements backend.Feeder.
func (f *Feeder) Feed(ctx context.Context, conn net.Conn, req backend.SyncRequest) error {
	r := &attached{SyncRequest: req, conn: conn, acked: make(chan struct{}, 1)}
	ctx, r.cancel = context.WithCancelCause(ctx)
	defer r.cancel(nil)
	from, view, header, err := f.prepare(ctx, r)
	if err != nil {
		return err
	}
	if view != nil {
		defer view.Release()
	}
	if !r.Archive {
		defer f.attach(r)()
	}
	var helpers sync.WaitGroup
	defer helpers.Wait()
	context.AfterFunc(ctx, func() { conn.Close() })
	r.hear()
	helpers.Go(func() { r.cancel(r.listen()) })
	if from != nil {
		helpers.Go(func() { r.cancel(f.keep(ctx, r, from.history.id)) })
	}
	r.cancel(f.send(ctx, r, from, view, header))
	f.cfg.Log.Info("an external replica has left", "replica", conn.RemoteAddr(), "reason", context.Cause(ctx))
	if from != nil && view != nil {
		f.countSync(r, context.Cause(ctx))
	}
	return nil
}

// countSync records whether a full sync has served its replica, whose connection has ended.
func (f *Feeder) countSync(r *attached, why error) {
	online := r.online.Load()
	failed := (online == 0 || time.Since(time.Unix(0, online)) < lasting) && !errors.Is(why, errEnded)
	if pause := f.brake.record(r.name(), failed); pause > 0 {
		f.cfg.Log.Warn("full syncs of an external replica keep failing, so the next has to wait; see its log, and check that a Redis has version 7.2 or later",
			"replica", r.addr(), "wait", pause)
	}
}

// prepare finds out where the replica's stream begins, and takes a view unless it can resume. From is nil if
// it wants no stream.
func (f *Feeder) prepare(ctx context.Context, req *attached) (from *tail, view *fsm.Frozen, h backup.Header, err error) {
	if req.Cluster != "" && req.Cluster == f.cfg.Cluster() {
		return nil, nil, h, backend.SyncRefusal(spec.ErrorID("sync-self").Reply().Str)
	}
	// The primary asks during a cutover, and resumes after the promotion.
	if l := f.cfg.Replica.Link(); l.ID != "" && l.ID == req.From.ID && !f.isSibling(l, req.Cluster) {
		return nil, nil, h, errOwnPrimary
	}
	if !req.DataOnly {
		name, word := "FEED|KEEP", ""
		if cluster := f.cfg.Cluster(); cluster != "" && fsm.FeatureFeedIdentity.On(f.cfg.Level()) {
			name, word = "FEED|OPEN", cluster
		}
		switch v, err := f.cfg.Replica.Do(ctx, name, word); {
		case err != nil:
			return nil, nil, h, backend.ErrNoLeader // whatever became of it
		case v.IsError():
			return nil, nil, h, backend.SyncRefusal(v.Str)
		}
		if _, err := f.cfg.Replica.CatchUp(ctx, false); err != nil {
			return nil, nil, h, err
		}
		if from = f.cfg.Backlog.tail(req.From); from != nil {
			return from, nil, h, nil
		}
		if req.Archive { // it records a gap, and takes a base on another connection
			if from = f.cfg.Backlog.newest(); from == nil {
				err = backend.SyncRefusal(spec.ErrorID("sync-ended").Reply().Str)
			}
			return from, nil, h, err
		}
	}
	if !req.Marked {
		return nil, nil, h, backend.SyncRefusal(spec.ErrorID("sync-needs-eof").Reply().Str)
	}
	if left := f.brake.left(req.name()); left > 0 && !req.DataOnly { // after other errors Redis tries SYNC
		return nil, nil, h, backend.SyncRefusal(spec.ErrorID("sync-backoff").Reply(int64(left/time.Second) + 1).Str)
	}
	if view, h, err = f.cfg.Freeze(ctx); err != nil || req.DataOnly {
		return nil, view, h, err
	}
	if from = f.cfg.Backlog.tail(view.Feed().Position); from == nil {
		view.Release()
		return nil, nil, h, backend.SyncRefusal(spec.ErrorID("sync-ended").Reply().Str)
	}
	return from, view, h, nil
}

// isSibling reports whether a replica that has the stream of a link is surely not its primary. A Redis has no cluster.
func (f *Feeder) isSibling(l fsm.Link, cluster string) bool {
	followsRedis := l.AsOf > 0 && !l.Standby
	return fsm.FeatureLinkSource.On(f.cfg.Level()) && (l.Source.Cluster != "" || followsRedis) && cluster != l.Source.Cluster
}

func (f *Feeder) attach(r *attached) (detach func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.replicas = append(f.replicas, r)
	return func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.replicas = slices.DeleteFunc(f.replicas, func(other *attached) bool { return other == r })
	}
}

func (r *attached) hear() { r.heard.Store(time.Now().UnixNano()) }

// listen reads acknowledgements. While a Redis loads its data, it sends empty lines.
func (r *attached) listen() error {
	reader := resp.NewReader(readerFunc(func(b []byte) (int, error) {
		defer r.hear()
		return r.conn.Read(b)
	}), resp.GuestLimits)
	for {
		args, err := reader.ReadCommand()
		if err != nil {
			return err
		}
		if len(args) >= 3 && resp.Is(args[0], "REPLCONF") && resp.Is(args[1], "ACK") {
			offset, _ := strconv.ParseInt(string(args[2]), 10, 64)
			r.offset.Store(offset)
			task.Signal(r.acked)
		}
	}
}

// keep has the feed stay on. A node that cannot reach the log sends its replica away, so that it finds another.
func (f *Feeder) keep(ctx context.Context, r *attached, id string) error {
	for task.Sleep(ctx, beat) == nil {
		if !r.Old && time.Since(time.Unix(0, r.heard.Load())) > silence {
			return fmt.Errorf("it has been silent for %v", silence)
		}
		if _, err := f.cfg.Replica.Do(ctx, "FEED|KEEP", id); err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}

// send sends the view, if there is one, and then the stream, if there is one.
func (f *Feeder) send(ctx context.Context, r *attached, from *tail, view *fsm.Frozen, h backup.Header) error {
	out := r.writer()
	if from == nil {
		return cmp.Or(f.sendData(r, view, h), errors.New("it asked only for a copy of the data, which was sent"))
	}
	r.offset.Store(from.offset)
	disk := f.cfg.Disk
	if r.Archive {
		disk.limit = maxArchiveSpool
	}
	stream := startSpool(ctx, disk, func(ctx context.Context, b []byte) (int, error) {
		n, err := from.read(ctx, b)
		if n < len(b)/4 {
			_ = task.Sleep(ctx, gather) // the next read reports the end
		}
		return n, err
	})
	defer stream.close()
	if r.Archive {
		if _, err := fmt.Fprintf(out, "+FULLRESYNC %s %d\r\n", from.history.id, r.offset.Load()); err != nil {
			return err
		}
	} else if view == nil {
		f.resumed.Add(1)
		f.cfg.Log.Info("an external replica resumes", "replica", r.conn.RemoteAddr(), "offset", r.From.Offset)
		if _, err := fmt.Fprintf(out, "+CONTINUE %s\r\n", from.history.id); err != nil {
			return err
		}
	} else if err := f.sendData(r, view, h); err != nil {
		return err
	} else if !r.Old {
		task.Wait(ctx, r.acked) // a replica finds the end of the data only if nothing follows it
	}
	r.online.Store(time.Now().UnixNano())
	return pump(out, stream)
}

// sendData sends a full sync, and releases the view.
func (f *Feeder) sendData(r *attached, view *fsm.Frozen, h backup.Header) error {
	defer view.Release()
	f.full.Add(1)
	at, mark := view.Feed().Position, (rand.Text() + rand.Text())[:psync.MarkSize]
	f.cfg.Log.Info("sending a full sync to an external replica", "replica", r.conn.RemoteAddr(), "keys", h.Keys, "standby", r.Cluster != "" && !r.Archive, "archive", r.Archive)
	w := bufio.NewWriterSize(writerFunc(func(b []byte) (int, error) {
		defer r.hear()
		return r.writer().Write(b)
	}), copySize)
	if !r.Old {
		fmt.Fprintf(w, "+FULLRESYNC %s %d\r\n", cmp.Or(at.ID, fmt.Sprintf("%040d", 0)), at.Offset)
	}
	fmt.Fprintf(w, "$EOF:%s\r\n", mark)
	encode := func(w io.Writer) error { return f.encode(w, r, view, h) }
	if err := cmp.Or(w.Flush(), f.cfg.Views.Stream(pressure.FullSync, w, encode, view.Release)); err != nil {
		return err
	}
	w.WriteString(mark)
	return w.Flush()
}

func (f *Feeder) encode(w io.Writer, r *attached, view *fsm.Frozen, h backup.Header) error {
	if r.Cluster == "" {
		lost, err := view.WriteRDB(w, r.Format)
		if text := backend.DescribeLosses(lost); text != "" {
			f.cfg.Log.Warn("an external replica cannot hold all data; the RDB format cannot express some of it, which was left out", "replica", r.conn.RemoteAddr(), "left_out", text)
		}
		return err
	}
	head, err := h.Append(nil)
	if err == nil {
		_, err = w.Write(head)
	}
	if view.Detach(); err == nil {
		err = view.Encode(w)
	}
	return err
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(b []byte) (int, error) { return f(b) }

// Status describes the replicas of this node, given where the feed is.
func (f *Feeder) Status(feed fsm.Feed) backend.FeedStatus {
	s := backend.FeedStatus{ID: feed.ID, Offset: feed.Offset, PreviousID: feed.Previous.ID, FullSyncs: f.full.Load(), Resumed: f.resumed.Load()}
	s.PreviousOffset = feed.Previous.Offset
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, r := range f.replicas {
		s.Replicas = append(s.Replicas, backend.ExternalReplica{
			Addr: r.addr(), Standby: r.Cluster != "", Online: r.online.Load() > 0, LagBytes: max(feed.Offset-r.offset.Load(), 0),
		})
	}
	return s
}
