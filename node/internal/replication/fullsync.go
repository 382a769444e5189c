package replication

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/rdb"
	"github.com/trivetdb/trivet/node/backup"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/resp"
)

// syncStep is how many bytes of a full sync are written between syncs of the file, and checks of the free space.
const syncStep = 16 << 20

// download stores the data of a full sync. The cluster's own stay as they are until all has arrived.
func (s *session) download(ctx context.Context) (_ io.ReadSeekCloser, err error) {
	f, err := s.Disk.Scratch()
	if err != nil {
		return nil, err
	}
	var size, synced int64
	store := func(b []byte) (int, error) {
		if size += int64(len(b)); size-synced >= syncStep { // many dirty pages would delay the log
			if free := s.Disk.Free(); free < size {
				return 0, stop{fmt.Errorf("the primary's data does not fit on the leader's disk, which has %d MB free after receiving %d MB", free>>20, size>>20)}
			}
			if synced = size; f.Sync() != nil {
				return 0, errors.New("cannot sync the file with the primary's data")
			}
		}
		if err := s.progress(ctx, "received %d MB", size>>20); err != nil {
			return 0, err
		}
		return f.Write(b)
	}
	if err = s.primary.receive(writerFunc(store)); err == nil {
		_, err = f.Seek(0, io.SeekStart)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("receive the full sync: %w", err), f.Close())
	}
	return backend.Spooled{File: f}, nil
}

// load replaces the cluster's data, and returns the database that the stream has selected.
func (s *session) load(ctx context.Context, data io.ReadSeeker) (db int, err error) {
	if s.primary.trivet {
		return 0, s.loadBackup(ctx, data)
	}
	// The first pass finds what trivet cannot hold, while nothing has changed.
	keys, pieces := 0, 0
	if db, err = readRDB(data, func(k *rdb.Key, p piece) error {
		if pieces++; p.first {
			keys++
		}
		return s.progress(ctx, "checked %d keys", keys)
	}, func(string) error { return nil }); err != nil {
		return 0, err
	}
	if _, err := data.Seek(0, io.SeekStart); err != nil {
		return 0, err
	}
	s.offer.empty = keys == 0
	if err := s.accept(ctx); err != nil {
		return 0, err
	}
	s.Log.Warn("replacing the data with the primary's", "keys", s.Keys(), "primary_keys", keys)
	if _, err := s.do(ctx, "LINK|CLEAR"); err != nil {
		return 0, err
	}
	l, loaded := loader{db: -1}, 0
	flush := func(least int) error {
		for len(l.commands) >= least {
			n, err := s.doWithRoom(ctx, "LINK|LOAD", resp.Shared(l.commands))
			if err != nil {
				return err
			}
			l.commands = l.commands[:copy(l.commands, l.commands[n:])]
		}
		return s.progress(ctx, "loaded %d %% of the data", 100*loaded/max(pieces, 1))
	}
	if _, err := readRDB(data, func(k *rdb.Key, p piece) error {
		loaded++
		l.add(k, p)
		return flush(batchSize)
	}, func(code string) error {
		l.command("FUNCTION", "LOAD", code)
		return flush(batchSize)
	}); err != nil {
		return 0, err
	}
	return db, flush(1)
}

func (s *session) loadBackup(ctx context.Context, data io.ReadSeeker) error {
	h, err := backup.Read(data)
	if err == nil {
		_, err = data.Seek(0, io.SeekStart)
	}
	if err != nil {
		return stop{fmt.Errorf("load the primary's data: %w", err)}
	}
	s.offer.cluster, s.offer.empty = h.Cluster, h.Keys == 0
	if err := s.accept(ctx); err != nil {
		return err
	}
	if err := s.setStatus(ctx, fsm.LinkSyncing, "loading the data"); err != nil {
		return err
	}
	s.Log.Warn("replacing the data with the primary's", "keys", s.Keys(), "primary_keys", h.Keys)
	err = s.Restore(ctx, data, fsm.LoadOfSession(s.number))
	if err == nil || ctx.Err() != nil || errors.Is(err, backend.ErrNoLeader) || errors.Is(err, backend.ErrUnknown) {
		return err
	}
	return stop{fmt.Errorf("load the primary's data: %w", err)}
}

// A piece says which part of its value a key has.
type piece struct{ first, last bool }

// Limits of what is held of one key at a time. A stream's consumer groups cannot be split.
const (
	partSize    = 128 << 10
	maxTogether = 4 << 20
)

// readRDB calls key for each key or part of one, and library for each function library. It returns the
// database that the stream has selected. An error in the file is a stop.
func readRDB(data io.Reader, key func(*rdb.Key, piece) error, library func(code string) error) (db int, err error) {
	var failed error // of a callback, which ends the reading of a large key
	r := rdb.NewReader(readerFunc(func(b []byte) (int, error) {
		if failed != nil {
			return 0, failed
		}
		return data.Read(b)
	}))
	r.Limit(resp.DefaultLimits.Bulk, maxTogether)
	for libraries := 0; ; {
		first := true
		take := func(k *rdb.Key, last bool) {
			if failed == nil {
				failed = checkKey(k)
			}
			if failed == nil && !(first && k.Value.Empty()) { // Redis does not load an empty one either
				failed = key(k, piece{first, last})
			}
			first = false
		}
		k, err := r.NextInParts(func(part rdb.Key, size int) bool {
			if size >= partSize {
				take(&part, false)
			}
			return size >= partSize
		})
		if err == nil {
			take(k, true)
		}
		for ; failed == nil && libraries < len(r.Libraries()); libraries++ {
			failed = library(r.Libraries()[libraries])
		}
		switch {
		case failed != nil:
			return 0, failed
		case err == io.EOF && r.StreamDB() < fsm.Databases:
			return max(r.StreamDB(), 0), nil
		case err == io.EOF:
			return 0, stop{fmt.Errorf("the primary writes to database %d, and trivet has at most %d", r.StreamDB(), fsm.Databases)}
		case err != nil:
			return 0, stop{fmt.Errorf("trivet cannot load the primary's data: %w", err)}
		}
	}
}

func checkKey(k *rdb.Key) error {
	why := ""
	switch {
	case k.DB >= fsm.Databases:
		why = fmt.Sprintf("trivet has at most %d databases", fsm.Databases)
	case k.Value.ModuleData:
		why = "it has metadata of a module, and trivet has no modules"
	case k.ExpireAt < 0:
		why = "its expiry time is negative"
	default:
		return nil
	}
	return stop{fmt.Errorf("trivet cannot load the primary's key %.200q of database %d: %s", k.Name, k.DB, why)}
}
