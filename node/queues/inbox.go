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
	recent     [8]notice // some of them, by the length of the key; an emptied queue is new at each push
	bytes      int
	plainBytes int
	lost       bool // any queue may be missing
	lostPlain  bool // plain lists and streams may be missing
}

// A signIndex has the signs of all libraries for one type, by the last byte of the keys that they may match. Most
// writes look at one.
type signIndex [256][]pattern

func signsOf(kind string) *signIndex {
	var index signIndex
	for _, l := range libraries {
		for _, p := range l.signs() {
			for b := range index {
				if p.kind == kind && (p.suffix == "" || int(p.suffix[len(p.suffix)-1]) == b) {
					index[b] = append(index[b], p)
				}
			}
		}
	}
	return &index
}

func (x *signIndex) matches(key string) bool {
	var last byte
	if key != "" {
		last = key[len(key)-1]
	}
	for i := range x[last] {
		if x[last][i].matches(key) {
			return true
		}
	}
	return false
}

var (
	stringSigns, hashSigns, setSigns  = signsOf("string"), signsOf("hash"), signsOf("set")
	listSigns, zsetSigns, streamSigns = signsOf("list"), signsOf("zset"), signsOf("stream")
)

// Wrote implements fsm.Watcher.
func (b *inbox) Wrote(db int, key []byte, kind string) {
	signs, plain := stringSigns, false
	switch kind {
	case "hash":
		signs = hashSigns
	case "set":
		signs = setSigns
	case "zset":
		signs = zsetSigns
	case "list":
		signs, plain = listSigns, true
	case "stream":
		signs, plain = streamSigns, true
	}
	if sign := signs.matches(resp.Shared(key)); sign || plain {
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
	n, recent := notice{db, resp.Shared(key), kind}, &b.recent[len(key)%len(b.recent)]
	if n == *recent || b.lost || len(key) > maxCatalogKey {
		return
	}
	if _, known := b.notices[n]; known {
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
