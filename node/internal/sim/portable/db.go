package portable

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/trivetdb/trivet/node/internal/vfs"
)

// A DB stands in for raft.db. It is a directory with a file for each key. As with bolt, a Set
// is atomic and durable, and a Get does not wait for it. A DB holds no log entries.
type DB struct {
	files vfs.FS
	dir   string

	mu   sync.Mutex
	keys map[string]*key
}

// A key's file has two slots that are written in turn, so a torn write leaves the value before.
type key struct {
	writing chan struct{} // a lock that can be held across a sync on virtual time
	version uint64
	value   []byte // nil if it was never set
}

const (
	slotSize = 128 << 10
	slotHead = 16 // checksum of the rest 4, length 4, version 8
)

func openDB(files vfs.FS, dir string) (*DB, error) {
	if err := files.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	paths, err := vfs.Match(files, dir, "*")
	if err != nil {
		return nil, err
	}
	db := &DB{files: files, dir: dir, keys: map[string]*key{}}
	for _, path := range paths {
		if err := db.key(filepath.Base(path)).load(files, path); err != nil {
			return nil, err
		}
	}
	return db, nil
}

func (db *DB) key(name string) *key {
	db.mu.Lock()
	defer db.mu.Unlock()
	if db.keys[name] == nil {
		db.keys[name] = &key{writing: make(chan struct{}, 1)}
	}
	return db.keys[name]
}

// load takes the newer of the slots that are whole. It syncs the file, since a process may have
// died between a write and its sync, and the next Set overwrites the other slot.
func (k *key) load(files vfs.FS, path string) error {
	f, err := files.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	for slot := range int64(2) {
		var head [slotHead]byte
		if _, err := f.ReadAt(head[:], slot*slotSize); err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		b := make([]byte, min(slotHead+int64(binary.LittleEndian.Uint32(head[4:])), slotSize))
		if _, err := f.ReadAt(b, slot*slotSize); err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		version := binary.LittleEndian.Uint64(b[8:])
		if version > k.version && binary.LittleEndian.Uint32(b) == crc32.ChecksumIEEE(b[4:]) {
			k.version, k.value = version, b[slotHead:]
		}
	}
	return f.Sync()
}

// Get returns a value, or bolt's error for a key that was never set.
func (db *DB) Get(name []byte) ([]byte, error) {
	db.mu.Lock()
	defer db.mu.Unlock()
	if k := db.keys[string(name)]; k != nil && k.value != nil {
		return bytes.Clone(k.value), nil
	}
	return nil, raftboltdb.ErrKeyNotFound
}

// Set stores a value durably.
func (db *DB) Set(name, value []byte) error {
	if slotHead+len(value) > slotSize {
		return fs.ErrInvalid
	}
	k := db.key(string(name))
	k.writing <- struct{}{}
	defer func() { <-k.writing }()

	version := k.version + 1
	b := binary.LittleEndian.AppendUint32(make([]byte, 4), uint32(len(value)))
	b = append(binary.LittleEndian.AppendUint64(b, version), value...)
	binary.LittleEndian.PutUint32(b, crc32.ChecksumIEEE(b[4:]))

	path := filepath.Join(db.dir, string(name))
	f, err := db.files.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	if version == 1 {
		_ = db.files.Reserve(path, 0, 2*slotSize) // as for raft.db, if there is space
	}
	if _, err := f.WriteAt(b, int64(version%2)*slotSize); err != nil {
		return err
	}
	if err := f.Sync(); err != nil {
		return err
	}
	db.mu.Lock()
	defer db.mu.Unlock()
	k.version, k.value = version, b[slotHead:]
	return nil
}

// Close implements io.Closer.
func (*DB) Close() error { return nil }

var errNoLog = errors.New("on this file system raft.db cannot hold log entries")

// FirstIndex implements raft.LogStore.
func (*DB) FirstIndex() (uint64, error) { return 0, nil }

// LastIndex implements raft.LogStore.
func (*DB) LastIndex() (uint64, error) { return 0, nil }

// GetLog implements raft.LogStore.
func (*DB) GetLog(uint64, *raft.Log) error { return raft.ErrLogNotFound }

// StoreLog implements raft.LogStore.
func (*DB) StoreLog(*raft.Log) error { return errNoLog }

// StoreLogs implements raft.LogStore.
func (*DB) StoreLogs([]*raft.Log) error { return errNoLog }

// DeleteRange implements raft.LogStore.
func (*DB) DeleteRange(_, _ uint64) error { return nil }
