package admin

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/cmd/trivet/internal/input"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/backup"
	"github.com/trivetdb/trivet/resp"
)

// A Download is a backup that a node is sending.
type Download struct {
	s     *stream
	first resp.Value // of the replies
	rdb   bool
}

// BackupInfo describes a complete backup.
type BackupInfo struct {
	backup.Header
	Bytes  int64
	SHA256 string // in hexadecimal
	Lost   string // what an RDB file cannot hold; "" for nothing
}

// Backup asks a node for a backup. With a format such as "RDB", "redis-7.2", it asks for an RDB
// file that this server can open. The caller closes the Download.
func (c *Client) Backup(ctx context.Context, format ...string) (*Download, error) {
	d := &Download{rdb: format != nil}
	err := c.pastLoading(func(c *Client) (err error) {
		if d.s, err = c.openStream(ctx); err != nil {
			return err
		}
		if d.first, err = d.s.call(idleTimeout, append([]string{"RAFT", "BACKUP"}, format...)...); err != nil {
			d.s.close()
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return d, nil
}

// Close closes the connection.
func (d *Download) Close() error { return d.s.close() }

// KeepAlive keeps the node waiting until stop is called, for a caller that is not ready to read.
func (d *Download) KeepAlive() (stop func()) { return d.s.keepAlive() }

// CopyTo writes the backup to out and verifies it. After an error, what was written must be
// discarded. The node sends bulk strings, then an array of their total length and SHA-256.
func (d *Download) CopyTo(out io.Writer) (info BackupInfo, err error) {
	p := display.NewProgress("backup")
	defer p.Done()
	sum := sha256.New()
	var start bytes.Buffer
	for v := d.first; ; v, err = d.s.read(idleTimeout) {
		if err != nil {
			return info, err
		}
		if v.Kind != resp.Bulk {
			end := texts(v)
			info.SHA256 = hex.EncodeToString(sum.Sum(nil))
			if len(end) < 2 || end[0] != strconv.FormatInt(info.Bytes, 10) || end[1] != info.SHA256 {
				return info, fmt.Errorf("received %d bytes with SHA-256 %s, expected %q", info.Bytes, info.SHA256, end)
			}
			if d.rdb && len(end) == 5 {
				info.Index, _ = strconv.ParseUint(end[2], 10, 64)
				info.Keys, _ = strconv.Atoi(end[3])
				info.Lost = end[4]
				return info, nil
			}
			info.Header, err = backup.Read(&start)
			return info, err
		}
		b := []byte(v.Str)
		if info.Bytes == 0 {
			start.Write(b) // the header is in the first chunk
		}
		info.Bytes += int64(len(b))
		sum.Write(b)
		stop := d.s.keepAlive()
		_, err = out.Write(b)
		if stop(); err != nil {
			return info, err
		}
		p.Add(len(b))
	}
}

// restoreTimeout is how long the nodes may take to load a backup of a size: half an hour, and a
// second for each MiB.
func restoreTimeout(size int64) time.Duration {
	return 30*time.Minute + time.Duration(size>>20)*time.Second
}

// Restore sends a backup to a node, which loads it into the whole cluster. A cluster that has keys
// refuses unless force is set.
func (c *Client) Restore(ctx context.Context, in io.Reader, force bool, users acl.Import) (Restored, error) {
	file, err := input.CheckBackup(in)
	if err != nil {
		return Restored{}, err
	}
	s, err := c.openStream(ctx)
	if err != nil {
		return Restored{}, err
	}
	defer s.close()
	begin := []string{"RAFT", "RESTORE", "BEGIN"}
	if force {
		begin = append(begin, "FORCE")
	}
	_, err = s.call(idleTimeout, append(begin, UsersOption(users)...)...)
	if err != nil && strings.HasSuffix(err.Error(), "syntax error") { // the node is of an earlier release
		if users != acl.ImportAll {
			return Restored{}, errors.New("this node always replaces its users with the backup's, even a configured password: upgrade it, or add --users")
		}
		_, err = s.call(idleTimeout, begin...)
	}
	if err != nil {
		return Restored{}, err
	}
	p := display.NewProgress("restore")
	defer p.Done()
	size := int64(0)
	for part := make([]byte, 256<<10); ; {
		n, err := io.ReadFull(file, part)
		if n > 0 {
			if _, err := s.call(idleTimeout, "RAFT", "RESTORE", "DATA", string(part[:n])); err != nil {
				return Restored{}, err
			}
			p.Add(n)
			size += int64(n)
		}
		if err == io.EOF || err == io.ErrUnexpectedEOF { // wrapped, they mean that a download broke
			break
		}
		if err != nil {
			return Restored{}, err
		}
	}
	reply, err := s.call(restoreTimeout(size), "RAFT", "RESTORE", "END")
	if err != nil && !errors.As(err, new(replyError)) {
		return Restored{}, fmt.Errorf("the backup was sent, and may or may not be restored; see trivet status: %w", err)
	} else if err != nil {
		return Restored{}, explainUsers(err, users)
	}
	end := texts(reply)
	if len(end) < 2 {
		return Restored{}, fmt.Errorf("unexpected reply from the node: %q", end)
	}
	return Restored{end[0], end[1], end[2:], users}, nil
}
