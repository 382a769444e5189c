package admin

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/node/backup"
	"github.com/trivetdb/trivet/resp"
)

// TestBackup accepts a download only if its length and checksum are those that the node states.
func TestBackup(t *testing.T) {
	header, err := backup.Header{Index: 7, Keys: 2}.Append(nil)
	if err != nil {
		t.Fatal(err)
	}
	whole := string(header) + "state"
	sum := fmt.Sprintf("%x", sha256.Sum256([]byte(whole)))
	trailer := fmt.Sprintf("*2\r\n:%d\r\n%s", len(whole), bulk(sum))
	for _, c := range []struct{ name, rest, wantErr string }{
		{"complete", bulk("state") + trailer, ""},
		{"changed", bulk("stale") + trailer, "with SHA-256"},
		{"short", trailer, "with SHA-256"},
		{"aborted", "-ERR the node stops\r\n", "the node stops"},
	} {
		t.Run(c.name, func(t *testing.T) {
			n := startFake(t, map[string]string{"RAFT BACKUP": bulk(string(header)) + c.rest})
			d, err := (&Client{Addresses: []string{nobody, n.addr}}).Backup(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			defer d.Close()
			var out strings.Builder
			info, err := d.CopyTo(&out)
			switch {
			case c.wantErr != "":
				if err == nil || !strings.Contains(err.Error(), c.wantErr) {
					t.Errorf("got %v, want %q", err, c.wantErr)
				}
			case err != nil || out.String() != whole || info.Index != 7 || info.Keys != 2 || info.SHA256 != sum:
				t.Errorf("got %q, %+v, %v", &out, info, err)
			}
		})
	}
}

// TestBackupCancelled interrupts a download that waits for the node.
func TestBackupCancelled(t *testing.T) {
	n := startFake(t, map[string]string{"RAFT BACKUP": bulk("the start")})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	d, err := (&Client{Addresses: []string{n.addr}}).Backup(ctx)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	cancel()
	if _, err := d.CopyTo(io.Discard); !errors.Is(err, net.ErrClosed) {
		t.Errorf("got %v", err)
	}
}

// slowWriter takes its time for each write, like a store that throttles.
type slowWriter time.Duration

func (w slowWriter) Write(b []byte) (int, error) {
	time.Sleep(time.Duration(w))
	return len(b), nil
}

// TestBackupStalls keeps the node from disconnecting while the destination stalls, but not for ever.
func TestBackupStalls(t *testing.T) {
	for stall, want := range map[time.Duration]time.Duration{5 * time.Minute: 5 * time.Minute, time.Hour: maxStall} {
		synctest.Test(t, func(t *testing.T) {
			client, node := net.Pipe()
			began, connected := time.Now(), make(chan time.Duration, 1)
			go func() {
				for err := error(nil); err == nil; _, err = node.Read(make([]byte, 100)) {
					node.SetReadDeadline(time.Now().Add(30 * time.Second))
				}
				connected <- time.Since(began)
				node.Close()
			}()
			(&Download{s: newStream(t.Context(), client), first: resp.Str("the start")}).CopyTo(slowWriter(stall))
			if got := <-connected; got < want || got > want+time.Minute {
				t.Errorf("in a stall of %v, the node hung up after %v", stall, got)
			}
		})
	}
}
