package operator

import (
	"bufio"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/internal/pressure"
	"github.com/trivetdb/trivet/node/server/internal/reply"
	"github.com/trivetdb/trivet/resp"
)

// backupChunk is the size of the parts in which a backup is sent.
const backupChunk = 256 << 10

// raftBackup replies with the backup in bulk strings, and then an array of its length and
// SHA-256. The backup is of one log index; writes go on meanwhile. If it is cancelled, an
// error takes the place of the array. For an RDB file the array also has
// the index, the number of keys, and what the file lacks.
func raftBackup(s *Session, args [][]byte) resp.Value {
	asRDB := len(args) == 4 && resp.Is(args[2], "RDB")
	format, known := rdbFormats[strings.ToLower(string(args[len(args)-1]))]
	switch {
	case len(args) > 2 && !asRDB:
		return reply.Syntax
	case asRDB && !known:
		return errRDBFormat
	case s.conn.RepliesOff():
		return spec.ErrorID("backup-no-replies").Reply()
	}
	view, header, err := s.Backend.Backup(s.ctx)
	if refusal := backend.SyncRefusal(""); errors.As(err, &refusal) {
		return resp.Err(string(refusal))
	}
	if err != nil {
		return s.fail(err)
	}
	defer view.Release()
	head, err := header.Append(nil)
	if err != nil {
		return reply.Done(err)
	}
	c := &chunks{s: s}
	sum := sha256.New()
	w := bufio.NewWriterSize(io.MultiWriter(c, sum), backupChunk)
	var lost fsm.Losses
	if asRDB {
		err = s.Views.Stream(pressure.Backup, w, func(w io.Writer) (err error) {
			lost, err = view.WriteRDB(w, format)
			return err
		}, view.Release)
	} else {
		w.Write(head) // an error comes back from Flush
		err = s.Views.Stream(pressure.Backup, w, view.Encode, view.Release)
	}
	if errors.As(err, new(pressure.Cancelled)) {
		return reply.Done(err)
	}
	if err == nil {
		err = w.Flush()
	}
	if err != nil { // the client has gone or does not read
		return s.fail(err)
	}
	summary := []resp.Value{resp.Int(c.bytes), resp.Str(hex.EncodeToString(sum.Sum(nil)))}
	if asRDB {
		summary = append(summary, resp.Int(int64(header.Index)), resp.Int(int64(header.Keys)), resp.Str(backend.DescribeLosses(lost)))
	} else {
		s.Backend.BackedUp(header.Time)
	}
	return resp.List(summary...)
}

// chunks are an io.Writer that sends each write as a bulk string.
type chunks struct {
	s     *Session
	bytes int64
}

// Write implements io.Writer. It waits while the client does not read, so a backup never lies
// in memory as a whole.
func (c *chunks) Write(p []byte) (int, error) {
	if err := c.s.ctx.Err(); err != nil {
		return 0, err
	}
	if err := c.s.conn.Send(resp.Str(string(p))); err != nil {
		return 0, err
	}
	c.bytes += int64(len(p))
	return len(p), nil
}

// An incoming is a backup that a client sends in parts.
type incoming struct {
	file    *os.File
	options backend.RestoreOptions
	lists   bool   // the client has said USERS, so it expects those that were left out
	size    uint64 // bytes received
	synced  uint64 // bytes at the last sync
}

// restoreStep is how many bytes of a backup are written between syncs and checks of the free space.
// Gigabytes of dirty pages would delay the syncs of the log.
const restoreStep = 16 << 20

// add stores a part. It fails once the disk lacks the space that restoring the file would need, so that
// a backup that is too large does not fill the disk of a running node.
func (in *incoming) add(part []byte, node backend.Cluster) error {
	if _, err := in.file.Write(part); err != nil {
		return err
	}
	if in.size += uint64(len(part)); in.size-in.synced < restoreStep {
		return nil
	}
	if u := node.Status().Usage; u.Disk > 0 && u.DiskFree < in.size {
		return fmt.Errorf("the backup does not fit on this node's disk, which has %s free after receiving %s: "+
			"a restore needs a little more than twice the backup's size on each node; free some space or enlarge the disks, and try again", reply.Human(u.DiskFree), reply.Human(in.size))
	}
	in.synced = in.size
	return in.file.Sync()
}

var (
	errRestoreNone = spec.ErrorID("restore-not-begun").Reply()
	errRestoreTwo  = spec.ErrorID("restore-begun").Reply()
)

// imports are the words that may follow USERS.
var imports = map[string]acl.Import{"all": acl.ImportAll, "none": acl.ImportNone, "unasked": acl.ImportUnasked}

// parseBegin reads the options of BEGIN.
func parseBegin(words [][]byte) (in *incoming, ok bool) {
	in = &incoming{}
	if len(words) > 0 && resp.Is(words[0], "FORCE") {
		in.options.Force, words = true, words[1:]
	}
	if len(words) == 2 && resp.Is(words[0], "USERS") {
		in.options.Users, in.lists = imports[strings.ToLower(string(words[1]))]
	}
	return in, len(words) == 0 || in.lists
}

// raftRestore takes BEGIN with its options, any number of DATA with bytes, and END. Nothing changes
// before END.
func raftRestore(s *Session, args [][]byte) resp.Value {
	switch {
	case resp.Is(args[2], "BEGIN"):
		in, ok := parseBegin(args[3:])
		if !ok {
			return reply.Syntax
		}
		if s.incoming != nil {
			return errRestoreTwo
		}
		file, err := s.Backend.Scratch()
		if err == nil {
			in.file, s.incoming = file, in
		}
		return reply.Done(err)
	case resp.Is(args[2], "DATA") && len(args) == 4:
		if s.incoming == nil {
			return errRestoreNone
		}
		err := s.incoming.add(args[3], s.Backend)
		if err != nil {
			s.Close()
		}
		return reply.Done(err)
	case resp.Is(args[2], "END") && len(args) == 3:
		if s.incoming == nil {
			return errRestoreNone
		}
		defer s.Close()
		return s.restore()
	}
	return reply.Syntax
}

// restore replies with the log index and the number of keys of the backup, and may add the users that were left out.
func (s *Session) restore() resp.Value {
	file := s.incoming.file
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return reply.Done(err)
	}
	h, err := s.Backend.RestoreBackup(s.ctx, backend.Spooled{File: file}, s.incoming.options)
	if errors.Is(err, backend.ErrNoLeader) {
		return reply.Loading(s.Backend)
	}
	if err != nil {
		return reply.Done(err)
	}
	summary := []resp.Value{resp.Int(int64(h.Index)), resp.Int(int64(h.Keys))}
	if s.incoming.lists {
		for _, name := range h.LeftOut {
			summary = append(summary, resp.Str(name))
		}
	}
	return resp.List(summary...)
}

// Close drops an unfinished restore.
func (s *Session) Close() {
	if s.incoming != nil {
		s.incoming.file.Close()
		s.incoming = nil
	}
}
