package catalog

import (
	"sync"

	"github.com/trivetdb/trivet/node/queues/internal/libraries/plain"
	"github.com/trivetdb/trivet/resp"
)

const (
	// maxInboxBytes bounds the markers in an inbox, and half of it the other lists and streams.
	maxInboxBytes = 4 << 20
	noticeBytes   = 64 // besides the key
)

// A notice is a key that a Catalog has to look at. Its kind is a type, Leases, or "" if unknown.
type notice struct {
	db        int
	key, kind string
}

// An inbox collects notices while the node applies its log. It implements fsm.Watcher.
type inbox struct {
	mu sync.Mutex
	mail
}

type mail struct {
	notices    map[notice]struct{}
	recent     [8]notice // some of them, by the length of the key; an emptied queue is new at each push
	bytes      int
	plainBytes int
	lost       bool // any queue may be missing
	lostPlain  bool // plain lists and streams may be missing
}

// Wrote implements fsm.Watcher.
func (b *inbox) Wrote(db int, key []byte, kind string) {
	if marker, plain := classify(resp.Shared(key), kind); marker || plain {
		b.add(db, key, kind, marker)
	}
}

// Leased implements fsm.Watcher.
func (b *inbox) Leased(db int, key []byte) { b.add(db, key, plain.Leases, true) }

// Replaced implements fsm.Watcher.
func (b *inbox) Replaced() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.mail = mail{lost: true}
}

func (b *inbox) add(db int, key []byte, kind string, marker bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	n, recent := notice{db, resp.Shared(key), kind}, &b.recent[len(key)%len(b.recent)]
	if n == *recent || b.lost || len(key) > maxCatalogKey {
		return
	}
	if _, known := b.notices[n]; known {
		return
	}
	switch {
	case marker && b.bytes >= maxInboxBytes:
		b.mail = mail{lost: true}
		return
	case marker:
		b.bytes += noticeBytes + len(key)
	case b.plainBytes >= maxInboxBytes/2:
		b.lostPlain = true
		return
	default:
		b.plainBytes += noticeBytes + len(key)
	}
	if b.notices == nil {
		b.notices = map[notice]struct{}{}
	}
	*recent = notice{db, string(key), kind}
	b.notices[*recent] = struct{}{}
}

// filling reports whether the inbox should be emptied now.
func (b *inbox) filling() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.lost || max(b.bytes, 2*b.plainBytes) > maxInboxBytes/4
}

func (b *inbox) take() mail {
	b.mu.Lock()
	defer b.mu.Unlock()
	taken := b.mail
	b.mail = mail{}
	return taken
}
