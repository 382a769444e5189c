package ingest

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"

	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/node/backup"
)

// A refusal is why a Redis does not send its data.
type refusal struct{ error }

func (r *refusal) Unwrap() error { return r.error }

// fetch keeps what Redis sends to a replica in a temporary file, and returns that
// at its beginning. Redis need not wait for our writing then, nor keep what its
// clients write meanwhile. The error is a *refusal where Redis did not begin.
func (o *Origin) fetch(ctx context.Context, p *Progress) (*os.File, error) {
	conn, err := o.dial(ctx)
	if err != nil {
		return nil, fmt.Errorf("connect to Redis: %w", err)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	data, length, err := backup.FetchRDB(conn, o.options.Username, o.options.Password)
	switch {
	case err == nil:
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case errors.Is(err, backup.ErrLogIn):
		return nil, err
	default:
		return nil, &refusal{err}
	}
	f, err := os.CreateTemp("", "trivet-import-*.rdb")
	if err != nil {
		return nil, fmt.Errorf("create a temporary file for Redis's data (set TMPDIR to use another directory): %w", err)
	}
	p.start()
	if err = (&download{file: f, length: length, progress: p}).receive(data); err == nil {
		_, err = f.Seek(0, io.SeekStart)
	}
	p.Finish()
	if err != nil {
		if ctx.Err() != nil {
			err = ctx.Err()
		}
		f.Close()
		return nil, errors.Join(err, os.Remove(f.Name()))
	}
	return f, nil
}

func (o *Origin) dial(ctx context.Context) (net.Conn, error) {
	d := &net.Dialer{Timeout: o.options.DialTimeout}
	conn, err := d.DialContext(ctx, "tcp", o.options.Addr)
	if err != nil || o.options.TLSConfig == nil {
		return conn, err
	}
	// A server without TLS waits for the end of a command, so the handshake times out.
	ctx, cancel := context.WithTimeout(ctx, o.options.DialTimeout)
	defer cancel()
	secure := tls.Client(conn, o.options.TLSConfig)
	if err = secure.HandshakeContext(ctx); err == nil {
		return secure, nil
	}
	conn.Close()
	if errors.As(err, new(*tls.CertificateVerificationError)) {
		return nil, err
	}
	return nil, fmt.Errorf("TLS handshake: %w; if the server does not use TLS, write redis:// instead of rediss://", err)
}

// A download stores Redis's data in a file, and reports its progress.
type download struct {
	file        *os.File
	got, length int64 // the length is 0 if Redis does not know it
	progress    *Progress
	err         error // of the file
}

func (d *download) receive(data io.WriterTo) error {
	_, err := data.WriteTo(d)
	if d.err != nil {
		return fmt.Errorf("store Redis's data (set TMPDIR to use another directory): %w", d.err)
	}
	if err != nil {
		return fmt.Errorf("receive the data: Redis stopped after %d bytes: %w", d.got, err)
	}
	return nil
}

func (d *download) Write(b []byte) (n int, _ error) {
	n, d.err = d.file.Write(b)
	d.got += int64(n)
	d.progress.tell(func(seconds float64) string {
		text := "received " + display.Bytes(float64(d.got))
		if d.length > 0 {
			text += " of " + display.Bytes(float64(d.length))
		}
		return fmt.Sprintf("%s, %s/s", text, display.Bytes(float64(d.got)/seconds))
	})
	return n, d.err
}
