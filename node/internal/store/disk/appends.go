package disk

import (
	"errors"
	"os"
	"sync"
	"syscall"
)

// maxAppends is how many bytes wait for a sync at most. Two full entries have room.
const maxAppends = 640 << 10

// appends gather what is appended to a file until it is synced, and write it in whole blocks, past the
// kernel's cache. There it would take fresh pages, which cost more than the write, and which
// hardly anybody reads. The last block is filled up with zeros, and written again with the next append.
type appends struct {
	cached *os.File // for reads, and for writes elsewhere than at the end

	mu      sync.Mutex
	direct  *os.File // nil where the file system cannot do that
	from    int64    // where buf belongs, a multiple of block
	buf     []byte   // nil until the end of the file is known
	written int      // bytes of buf that the file has
}

// openDirect opens a file for writes of whole blocks past the kernel's cache. Go aligns large
// allocations as they need it.
func openDirect(path string) (*os.File, error) { return os.OpenFile(path, os.O_WRONLY|direct, 0) }

// WriteAt implements io.WriterAt. A write that does not continue the one before it goes to the file at once.
func (a *appends) WriteAt(b []byte, off int64) (int, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.buf == nil || a.direct == nil || off != a.from+int64(len(a.buf)) {
		return a.writeElsewhere(b, off)
	}
	for n := 0; ; {
		m := copy(a.buf[len(a.buf):cap(a.buf)], b[n:])
		if a.buf, n = a.buf[:len(a.buf)+m], n+m; n == len(b) {
			return n, nil
		}
		if err := a.write(); err != nil {
			return 0, err
		}
	}
}

// writeElsewhere writes through the cache, and expects the next write behind that.
func (a *appends) writeElsewhere(b []byte, off int64) (int, error) {
	if err := a.write(); err != nil {
		return 0, err
	}
	buf := a.buf
	a.buf, a.written = nil, 0
	n, err := a.cached.WriteAt(b, off)
	if err != nil || a.direct == nil {
		return n, err
	}
	if buf == nil {
		buf = make([]byte, maxAppends)
	}
	end := off + int64(n)
	a.from, buf = end-end%block, buf[:end%block]
	if _, err := a.cached.ReadAt(buf, a.from); err != nil {
		return 0, err
	}
	a.buf, a.written = buf, len(buf)
	return n, nil
}

// ReadAt implements io.ReaderAt. The kernel drops from its cache what a direct write has changed.
func (a *appends) ReadAt(b []byte, off int64) (int, error) {
	a.mu.Lock()
	waiting := off+int64(len(b)) > a.from+int64(a.written)
	a.mu.Unlock()
	if waiting {
		if err := a.flush(); err != nil {
			return 0, err
		}
	}
	return a.cached.ReadAt(b, off)
}

// flush gives the file all that was appended. It is not durable by that.
func (a *appends) flush() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.write()
}

// write is flush with the lock held. After an error the next call tries again.
func (a *appends) write() error {
	n := len(a.buf)
	if a.written == n {
		return nil
	}
	if err := a.writeBuffer(); err != nil {
		return err
	}
	a.written = copy(a.buf, a.buf[n-n%block:])
	a.from, a.buf = a.from+int64(n-n%block), a.buf[:a.written]
	return nil
}

// writeBuffer writes all of buf. It gives up direct I/O for good if the file system refuses it,
// as it does on a disk with larger blocks.
func (a *appends) writeBuffer() error {
	if a.direct != nil {
		blocks := a.buf[:(len(a.buf)+block-1)/block*block]
		clear(blocks[len(a.buf):])
		if _, err := a.direct.WriteAt(blocks, a.from); !errors.Is(err, syscall.EINVAL) {
			return err
		}
		_, a.direct = a.direct.Close(), nil
	}
	_, err := a.cached.WriteAt(a.buf, a.from)
	return err
}

// Close implements io.Closer.
func (a *appends) Close() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	err := a.write()
	if a.direct != nil {
		err = errors.Join(err, a.direct.Close())
	}
	a.direct, a.buf, a.written = nil, nil, 0
	return errors.Join(err, a.cached.Close())
}
