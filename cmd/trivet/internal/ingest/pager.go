package ingest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/fsm/rdb"
)

const vanished = "deleted or expired while it was read"

// errListChanged is an error because pages of a list that moves would skip or repeat elements.
var errListChanged = errors.New("the list changed while it was read: stop all writes, and import again with --replace")

// A pager reads one large key from a server, a page at a time.
type pager struct {
	client *redis.Client
	key    rdb.Key // without elements
	size   int     // of the next page, in elements
	begun  bool

	cursor uint64 // of a set, hash or sorted set
	offset int64  // in a list
	length int64  // of a list, at the start
	anchor string // a list's element before offset
	from   rdb.ID // in a stream

	losses []string // known after the last page
}

func newPager(c *redis.Client, db int, name string, kind rdb.Kind) *pager {
	return &pager{client: c, key: rdb.Key{DB: db, Name: name, Value: rdb.Value{Kind: kind}}, size: 1}
}

// next returns the next part of the key, or a record that says why there is none. An error ends
// the import.
func (p *pager) next(ctx context.Context) (*Record, error) {
	r, err := p.read(ctx)
	switch {
	case err == nil:
		return r, nil
	case errors.Is(err, redis.Nil):
		return &Record{DB: p.key.DB, Key: p.key.Name, Skip: vanished}, nil
	case refused(err) || errors.Is(err, errListChanged) || errors.Is(err, errReply):
		return &Record{DB: p.key.DB, Key: p.key.Name, Fault: fmt.Sprintf("read in pages: %v", err)}, nil
	}
	return nil, err
}

// read returns redis.Nil if the key is gone.
func (p *pager) read(ctx context.Context) (*Record, error) {
	if !p.begun {
		left, err := p.timeLeft(ctx)
		if err != nil {
			return nil, err
		}
		if p.begun = true; left >= 0 {
			p.key.ExpireAt = expiry(p.client.Do(ctx, "PEXPIRETIME", p.key.Name), time.Now().UnixMilli()+max(left, 1))
		}
	}
	part, page := p.key, p.scanPage
	switch part.Value.Kind {
	case rdb.List:
		page = p.listPage
	case rdb.Streams:
		page = p.streamPage
	}
	more, err := page(ctx, &part.Value)
	if err != nil || !more {
		if _, gone := p.timeLeft(ctx); errors.Is(gone, redis.Nil) || err == nil {
			err = gone
		}
	}
	if err != nil {
		return nil, err
	}
	p.size = max(1, min(batchKeys, 2*p.size, elements(&part.Value)*batchBytes/max(valueBytes(&part.Value), 1)+1))
	r := fromPart(&part, more)
	r.Losses = p.losses
	r.repeats = part.Value.Kind != rdb.List && part.Value.Kind != rdb.Streams
	return r, nil
}

// timeLeft is PTTL, with redis.Nil for a missing key.
func (p *pager) timeLeft(ctx context.Context) (int64, error) {
	left, err := p.client.Do(ctx, "PTTL", p.key.Name).Int64()
	if err == nil && left == -2 {
		err = redis.Nil
	}
	return left, err
}

// listPage reads the last element of the previous page again, to notice if the list has moved.
func (p *pager) listPage(ctx context.Context, v *rdb.Value) (more bool, err error) {
	length, err := p.client.LLen(ctx, p.key.Name).Result()
	if err != nil {
		return false, err
	}
	v.Elems, err = p.client.LRange(ctx, p.key.Name, max(0, p.offset-1), p.offset+int64(p.size)-1).Result()
	switch {
	case err != nil:
		return false, err
	case p.offset == 0 && len(v.Elems) > 0:
		p.length = length
	case length != p.length || len(v.Elems) < 2 || v.Elems[0] != p.anchor:
		return false, errListChanged
	default:
		v.Elems = v.Elems[1:]
	}
	p.offset += int64(len(v.Elems))
	p.anchor = v.Elems[len(v.Elems)-1]
	return p.offset < p.length, nil
}

func (p *pager) scanPage(ctx context.Context, v *rdb.Value) (more bool, err error) {
	scan := p.client.SScan
	switch v.Kind {
	case rdb.Hash:
		scan = p.client.HScan
	case rdb.ZSet:
		scan = p.client.ZScan
	}
	v.Elems, p.cursor, err = scan(ctx, p.key.Name, p.cursor, "", int64(p.size)).Result()
	switch {
	case err != nil || v.Kind == rdb.Set || len(v.Elems) == 0:
	case len(v.Elems)%2 != 0:
		err = errReply
	case v.Kind == rdb.Hash:
		err = p.readDeadlines(ctx, v)
	default:
		err = separateScores(v)
	}
	return p.cursor != 0, err
}

func (p *pager) readDeadlines(ctx context.Context, v *rdb.Value) error {
	var fields []string
	for pair := range slices.Chunk(v.Elems, 2) {
		fields = append(fields, pair[0])
	}
	times, err := p.client.HPExpireTime(ctx, p.key.Name, fields...).Result()
	switch {
	case unknownCommand(err): // before Redis 7.4, fields do not expire
		return nil
	case err != nil:
		return err
	case len(times) != len(fields):
		return errReply
	}
	for _, at := range times {
		if at == -2 { // the field is gone
			at = 1
		}
		v.Deadlines = append(v.Deadlines, max(at, 0))
	}
	return nil
}

// separateScores moves every second element to v.Scores.
func separateScores(v *rdb.Value) error {
	var members []string
	for pair := range slices.Chunk(v.Elems, 2) {
		score, err := strconv.ParseFloat(pair[1], 64)
		if err != nil {
			return errReply
		}
		members, v.Scores = append(members, pair[0]), append(v.Scores, score)
	}
	v.Elems = members
	return nil
}

// streamPage reads entries, and after the last one the rest of the stream.
func (p *pager) streamPage(ctx context.Context, v *rdb.Value) (more bool, err error) {
	r := streamReader{client: p.client, key: p.key.Name}
	v.Stream = &rdb.Stream{Entries: r.entries(ctx, p.from, p.size)}
	if n := len(v.Stream.Entries); n == p.size {
		p.from, more = nextID(v.Stream.Entries[n-1].ID)
	}
	if !more {
		r.state(ctx, v.Stream)
		p.losses = r.losses
	}
	return more, r.err
}
