package store

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime/debug"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"github.com/hashicorp/raft-wal/migrate"
)

// The stores that a log can be in.
const (
	WAL  = "wal"  // segments that are written from begin to end, by raft-wal
	Bolt = "bolt" // the B+ tree of raft.db, by raft-boltdb
)

// logKey says in raft.db which store has the log. It is missing where only bolt was ever
// used.
const logKey = ownPrefix + "log"

// openLog opens the log in the store that the options name, and moves it there if it is in
// the other. The key is written after the copy and before the removal, so that after a crash
// the store that the key names has the whole log. The log is known to reach the noted index.
// What is in the other store is the rest of a move, and goes first.
func (d *Dir) openLog(opts Options, found bool, noted uint64) (_ raft.LogStore, err error) {
	defer d.at.guard(debug.SetPanicOnFault(true), &err)
	has, err := d.logIn()
	if err != nil {
		return nil, err
	}
	if has == "" {
		if has = Bolt; !found {
			has = opts.LogStore
		}
	}
	if err := d.clear(other(has)); err != nil {
		return nil, fmt.Errorf("remove what is left of the log in %s: %w", other(has), err)
	}
	if has == Bolt && opts.LogStore == Bolt {
		return d.bolt, d.note(Bolt)
	}
	if d.wal, err = d.openWAL(opts, noted); err != nil {
		return nil, err
	}
	if has == opts.LogStore {
		return d.wal, d.note(has)
	}
	from, to := raft.LogStore(d.bolt), raft.LogStore(d.wal)
	if has == WAL {
		from, to = to, from
	}
	opts.Log.Info("moving the log to another store", "from", has, "to", opts.LogStore)
	if err := copyLog(to, from); err != nil {
		return nil, fmt.Errorf("move the log from %s to %s: %w", has, opts.LogStore, err)
	}
	if err := d.note(opts.LogStore); err != nil {
		return nil, err
	}
	if has == WAL {
		if err := d.closeWAL(); err != nil {
			return nil, err
		}
	}
	return to, d.clear(has)
}

func other(store string) string {
	if store == WAL {
		return Bolt
	}
	return WAL
}

// logIn returns the store that has the log, "" if that was never recorded.
func (d *Dir) logIn() (string, error) {
	b, err := d.stable.Get([]byte(logKey))
	if errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return "", nil
	}
	if err == nil && string(b) != WAL && string(b) != Bolt {
		err = d.at.damagedf("%s: unknown log store %q", boltName, b)
	}
	return string(b), err
}

// note records durably which store has the log.
func (d *Dir) note(store string) error {
	if has, err := d.logIn(); err != nil || has == store {
		return err
	}
	return d.stable.Set([]byte(logKey), []byte(store))
}

// clear removes the log from a store. Large entries stay in bolt, since a log in segments
// keeps them there.
func (d *Dir) clear(store string) error {
	if store == WAL {
		if _, err := d.files.Stat(d.at.join(walName)); errors.Is(err, os.ErrNotExist) {
			return nil
		}
		return d.removeWAL()
	}
	first, err := d.bolt.FirstIndex()
	if err != nil || first == 0 {
		return err
	}
	last, err := d.bolt.LastIndex()
	if err != nil {
		return err
	}
	from := first // entries from here on are to be deleted
	for index := first; index <= last; index++ {
		var e raft.Log
		if err := d.bolt.GetLog(index, &e); err == nil && len(e.Data) >= largeEntry {
			if err := d.bolt.DeleteRange(from, index-1); err != nil {
				return err
			}
			from = index + 1
		}
	}
	return d.bolt.DeleteRange(from, last)
}

// copyLog copies all entries, as they are. They keep their checksums, so it does not go
// through checkedLog.
func copyLog(to, from raft.LogStore) error {
	if last, err := from.LastIndex(); err != nil || last == 0 {
		return err
	}
	return migrate.CopyLogs(context.Background(), to, from, 1<<20, nil)
}
