package replication

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/resp"
)

// A session is one connection to the primary. The state takes only the newest session's commands.
type session struct {
	*FollowerConfig
	number   int64
	primary  *primary
	applied  atomic.Int64 // the offset that a majority has stored; 0 during a full sync
	advanced chan struct{}
	offer    offer
	accepted bool      // the state remembers the offer
	synced   bool      // a full sync has been loaded
	streamed time.Time // since when; zero before that
	reported time.Time // the progress of a full sync
}

var errStale = errors.New("another session has begun")

// A stop is an error that trying again would repeat.
type stop struct{ error }

func (s stop) Unwrap() error { return s.error }

// awaitEnd returns when the state has another session, or ctx ends.
func (s *session) awaitEnd(ctx context.Context) error {
	for s.Replica.Link().Session == s.number {
		if task.Wait(ctx, s.Changed) != nil {
			return nil
		}
	}
	return errStale
}

// run returns why the connection has ended.
func (s *session) run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	l := s.Replica.Link()
	asked := time.Now()
	if err := s.open(ctx, l); err != nil {
		return err
	}
	at, full := s.offer.at, s.offer.full
	var data io.ReadSeekCloser
	var err error
	if full {
		s.Log.Info("receiving a full sync from the primary", "primary", l.Addr)
		if data, err = s.download(ctx); err != nil {
			return err
		}
		defer data.Close()
	}
	stream := startSpool(ctx, s.Disk, func(_ context.Context, b []byte) (int, error) { return s.primary.Read(b) })
	defer stream.close()
	defer cancel()
	s.advanced = make(chan struct{}, 1)
	go s.acknowledge(ctx)
	db, age := l.DB, ""
	if full {
		if db, err = s.load(ctx, data); err != nil {
			return err
		}
		data.Close() // frees its space
		age = itoa(time.Since(asked).Milliseconds())
	}
	if err := s.accept(ctx); err != nil {
		return err
	}
	standby := "0"
	if s.primary.trivet && (full || l.Standby || l.AsOf == 0) { // not on top of a Redis's copy of the same stream
		standby = "1"
	}
	if _, err := s.do(ctx, "LINK|AT", at.ID, itoa(at.Offset), strconv.Itoa(db), standby, age); err != nil {
		return err
	}
	s.Log.Info("following the primary", "primary", l.Addr, "offset", at.Offset, "full_sync", full)
	s.streamed = time.Now()
	s.offer.full, s.synced = false, full
	return s.apply(ctx, stream, at.Offset)
}

// open connects, and asks for the stream after the link's position.
func (s *session) open(ctx context.Context, l fsm.Link) error {
	credentials, err := s.Credentials(l)
	if err != nil {
		return err
	}
	if s.primary, err = connect(ctx, l.Addr, credentials); err != nil {
		return err
	}
	if err := s.primary.greet(s.Cluster()); err != nil {
		return err
	}
	s.offer = offer{trivet: s.primary.trivet, cluster: s.primary.cluster}
	if !s.offer.trivet && l.AsOf > 0 {
		if s.offer.running, err = s.primary.runsSince(time.UnixMilli(l.AsOf)); err != nil {
			return err
		}
	}
	if err := s.judge(); err != nil {
		return err
	}
	if !s.offer.trivet && l.Offset > 0 {
		if err := s.primary.checkReached(l.Position); err != nil {
			return err
		}
	}
	at, full, err := s.primary.resume(l.Position)
	if err != nil {
		return err
	}
	s.offer.at, s.offer.full = at, full
	return s.judge()
}

func itoa(n int64) string { return strconv.FormatInt(n, 10) }

// acknowledge tells the primary the offset, which also keeps the connection alive.
func (s *session) acknowledge(ctx context.Context) {
	ticker := time.NewTicker(beat)
	defer ticker.Stop()
	for s.primary.Send("REPLCONF", "ACK", itoa(s.applied.Load())) == nil {
		select {
		case <-ticker.C:
		case <-s.advanced:
		case <-ctx.Done():
			return
		}
	}
}

// batchSize is how many bytes of commands go into the log at once, unless a block is larger.
const batchSize = 256 << 10

// apply puts the stream into the log, until either fails.
func (s *session) apply(ctx context.Context, stream *spool, offset int64) error {
	var buf []byte
	var scanner fsm.BlockScanner
	for {
		s.applied.Store(offset)
		task.Signal(s.advanced)
		whole, err := fill(&buf, &scanner, stream)
		if err != nil {
			return err
		}
		if err := s.accept(ctx); err != nil { // the level may have been raised since the session began
			return err
		}
		age, _ := stream.waiting()
		n, err := s.doWithRoom(ctx, "LINK|APPLY", itoa(offset), itoa(age.Milliseconds()), resp.Shared(buf[:whole]))
		if err != nil {
			return err
		}
		scanner.Drop(int(n))
		offset += n
		if rest := buf[n:]; cap(buf) > 8*batchSize {
			buf = slices.Clone(rest)
		} else {
			buf = buf[:copy(buf, rest)]
		}
	}
}

// fill reads until buf begins with whole blocks, and on while more has arrived. It returns their size.
func fill(buf *[]byte, scanner *fsm.BlockScanner, stream *spool) (whole int, err error) {
	for {
		if whole, err = scanner.Scan(*buf, batchSize); err != nil {
			return 0, stop{err}
		}
		if _, more := stream.waiting(); whole > 0 && (!more || len(*buf) >= batchSize) {
			return whole, nil
		}
		b := slices.Grow(*buf, batchSize/2)
		n, err := stream.Read(b[len(b):cap(b)])
		if *buf = b[:len(b)+n]; errors.Is(err, io.EOF) {
			return 0, errors.New("the primary has closed the connection")
		} else if err != nil {
			return 0, err
		}
	}
}

// do applies a command of this session.
func (s *session) do(ctx context.Context, name string, words ...string) (resp.Value, error) {
	v, err := s.Replica.Do(ctx, name, append([]string{itoa(s.number)}, words...)...)
	switch {
	case err != nil || !v.IsError() || fsm.LacksRoom(v):
		return v, err
	case v.Str == fsm.ErrStaleSession.Str:
		return v, errStale
	case spec.ErrorID("large-dropped").Matches(v): // parts of a large write were dropped
		return v, errors.New(v.Str)
	}
	return v, stop{errors.New(strings.TrimPrefix(v.Str, "ERR "))}
}

// doWithRoom is do, but waits while the cluster is full. It returns how many bytes were applied.
func (s *session) doWithRoom(ctx context.Context, name string, words ...string) (int64, error) {
	for {
		v, err := s.do(ctx, name, words...)
		if !fsm.LacksRoom(v) {
			return v.Int, err
		}
		if err := s.setStatus(ctx, fsm.LinkPaused, "the cluster is full: "+v.Str); err != nil {
			return 0, err
		}
		if err := task.Sleep(ctx, beat); err != nil {
			return 0, err
		}
	}
}

// setStatus records how the link is doing, unless the state has that already.
func (s *session) setStatus(ctx context.Context, state, detail string) error {
	if l := s.Replica.Link(); l.State == state && l.Detail == detail {
		return nil
	}
	_, err := s.do(ctx, "LINK|STATUS", state, detail)
	return err
}

// progress records how far a full sync is, once per beat.
func (s *session) progress(ctx context.Context, format string, args ...any) error {
	if time.Since(s.reported) < beat {
		return ctx.Err()
	}
	s.reported = time.Now()
	return s.setStatus(ctx, fsm.LinkSyncing, fmt.Sprintf(format, args...))
}

// report records why the session has ended.
func (s *session) report(ctx context.Context, why error) {
	l, state, detail := s.Replica.Link(), fsm.LinkConnecting, fmt.Sprintf("%.1000s", why)
	if errors.As(why, new(stop)) {
		state = fsm.LinkStopped
		s.Log.Error("the link to the primary has stopped, and waits for an operator; trivet status says what to do", "primary", l.Addr, "err", why)
	} else if l.Detail != detail {
		s.Log.Warn("cannot follow the primary; trying again", "primary", l.Addr, "err", why)
	}
	_ = s.setStatus(ctx, state, detail) // otherwise the next session meets the same error
}
