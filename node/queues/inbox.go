package queues

import (
	"sync"

	"github.com/trivetdb/trivet/resp"
)

const (
	// maxInboxBytes bounds the signs in an inbox, and half of it the other lists and streams.
	maxInboxBytes = 4 << 20
	noticeBytes   = 64 // besides the key
	// maxCatalogKey is the length of the longest key that is listed. A longer one is found by name.
	maxCatalogKey = 4 << 10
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
	bytes      int
	plainBytes int
	lost       bool // any queue may be missing
	lostPlain  bool // plain lists and streams may be missing
}

// signsOf returns the signs of all libraries for a type.
func signsOf(kind string) (all []pattern) {
	for _, l := range libraries {
		for _, p := range l.signs() {
			if p.kind == kind {
				all = append(all, p)
			}
		}
	}
	return all
}

var (
	stringSigns = signsOf("string")
	stringEnds  = lastBytes(stringSigns) // every SET looks at these
	otherSigns  = map[string][]pattern{
		"list": signsOf("list"), "hash": signsOf("hash"), "set": signsOf("set"), "zset": signsOf("zset"), "stream": signsOf("stream"),
	}
)

// lastBytes returns the bytes that a key which matches may end with.
func lastBytes(patterns []pattern) (ends [256]bool) {
	for _, p := range patterns {
		for b := range ends {
			ends[b] = ends[b] || p.suffix == "" || int(p.suffix[len(p.suffix)-1]) == b
		}
	}
	return ends
}

func matchesAny(patterns []pattern, key string) bool {
	for i := range patterns {
		if patterns[i].matches(key) {
			return true
		}
	}
	return false
}

// Wrote implements fsm.Watcher.
func (b *inbox) Wrote(db int, key []byte, kind string) {
	signs := stringSigns
	if kind != "string" {
		signs = otherSigns[kind]
	} else if len(key) == 0 || !stringEnds[key[len(key)-1]] {
		return
	}
	if sign := matchesAny(signs, resp.Shared(key)); sign || kind == "list" || kind == "stream" {
		b.add(db, key, kind, sign)
	}
}

// Leased implements fsm.Watcher.
func (b *inbox) Leased(db int, key []byte) { b.add(db, key, Leases, true) }

// Replaced implements fsm.Watcher.
func (b *inbox) Replaced() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.mail = mail{lost: true}
}

func (b *inbox) add(db int, key []byte, kind string, sign bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, known := b.notices[notice{db, resp.Shared(key), kind}]; known || b.lost || len(key) > maxCatalogKey {
		return
	}
	switch {
	case sign && b.bytes >= maxInboxBytes:
		b.mail = mail{lost: true}
		return
	case sign:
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
	b.notices[notice{db, string(key), kind}] = struct{}{}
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
