package ingest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/fsm/rdb"
)

// A scan reads a Redis key by key, as any client may. It sees no single moment: what is
// written to Redis meanwhile may be there or not.
type scan struct {
	options *redis.Options
	client  *redis.Client // of dbs[0]
	dbs     []int         // not read to the end yet
	total   int64         // keys there were at the start
	read    int64         // keys
	cursor  uint64
	begun   bool                // the scan of dbs[0]
	names   []string            // that SCAN answered, not read yet
	sizes   []keySize           // of names
	seen    map[string]struct{} // SCAN may answer a key twice
	at      int                 // how many names one pipeline reads
	queue   []*Record
	large   *pager // reads the key whose next part is due, or nil
}

// A pipeline of DUMP shall answer about so many bytes; how large the next keys
// are is guessed from the last ones.
const (
	scanBytes = 4 << 20
	scanFirst = 16
	scanMost  = 256
	scanCount = 1000
)

// scan counts the keys first, for the progress.
func (o *Origin) scan(ctx context.Context) (*scan, error) {
	s := &scan{options: o.options, at: scanFirst, seen: map[string]struct{}{}}
	switch err := s.count(ctx, o.db); {
	case err == nil:
	case needsPassword(err):
		return nil, errNoPassword
	case !refused(err) && o.options.TLSConfig == nil:
		return nil, fmt.Errorf("read from Redis: %w; check the port, and use rediss:// if the server uses TLS", err)
	default:
		return nil, fmt.Errorf("ask Redis for its databases; name one with redis://host:port/0: %w", err)
	}
	if err := s.libraries(ctx); err != nil {
		return nil, err
	}
	return s, nil
}

// count finds the databases and how many keys they have.
func (s *scan) count(ctx context.Context, only int) error {
	c := s.open(max(only, 0))
	defer c.Close()
	if only != allDatabases {
		s.dbs = []int{only}
		var err error
		s.total, err = c.DBSize(ctx).Result()
		return err
	}
	info, err := c.Info(ctx, "keyspace").Result()
	if err != nil {
		return err
	}
	for line := range strings.Lines(info) { // db0:keys=5,expires=0,avg_ttl=0
		name, rest, _ := strings.Cut(line, ":keys=")
		db, fault := strconv.Atoi(strings.TrimPrefix(name, "db"))
		keys, _, _ := strings.Cut(rest, ",")
		n, err := strconv.ParseInt(keys, 10, 64)
		if fault == nil && err == nil {
			s.dbs = append(s.dbs, db)
			s.total += n
		}
	}
	slices.Sort(s.dbs)
	return nil
}

func (s *scan) open(db int) *redis.Client {
	opt := *s.options
	opt.DB = db
	return redis.NewClient(&opt)
}

// libraries reads the functions.
func (s *scan) libraries(ctx context.Context) error {
	c := s.open(0)
	defer c.Close()
	dump, err := c.FunctionDump(ctx).Result()
	if err == nil {
		var code []string
		if code, err = rdb.ReadLibraries([]byte(dump), maxRequest); err == nil {
			for _, c := range code {
				s.queue = append(s.queue, &Record{DB: allDatabases, Library: c})
			}
			return nil
		}
	} else if !refused(err) {
		return err
	} else if strings.Contains(err.Error(), "unknown command") { // before Redis 7
		return nil
	}
	s.queue = append(s.queue, &Record{DB: allDatabases, Fault: fmt.Sprintf("FUNCTION DUMP: %v", err)})
	return nil
}

// Next implements Source.
func (s *scan) Next(ctx context.Context) (*Record, error) {
	for len(s.queue) == 0 {
		if len(s.dbs) == 0 {
			return nil, io.EOF
		}
		if err := s.advance(ctx); err != nil {
			return nil, fmt.Errorf("read from Redis: %w", err)
		}
	}
	r := s.queue[0]
	s.queue = s.queue[1:]
	return r, nil
}

// advance reads some keys, or some names, or goes to the next database.
func (s *scan) advance(ctx context.Context) error {
	switch {
	case s.large != nil:
		r, err := s.large.next(ctx)
		if err != nil {
			return err
		}
		if s.queue = append(s.queue, r); !r.more {
			s.large = nil
			s.read++
		}
		return nil
	case len(s.names) > 0:
		return s.readKeys(ctx)
	case s.begun && s.cursor == 0:
		s.begun, s.dbs = false, s.dbs[1:]
		clear(s.seen)
		return s.Close()
	}
	if s.client == nil {
		s.client = s.open(s.dbs[0])
	}
	names, cursor, err := s.client.Scan(ctx, s.cursor, "", scanCount).Result()
	if err != nil {
		return err
	}
	s.begun, s.cursor = true, cursor
	for _, name := range names {
		if _, again := s.seen[name]; !again {
			s.seen[name] = struct{}{}
			s.names = append(s.names, name)
		}
	}
	s.sizes, err = measure(ctx, s.client, s.names)
	return err
}

// readKeys dumps the next few keys, or starts on the next one if it is too large for that.
func (s *scan) readKeys(ctx context.Context) (err error) {
	n := 1
	if first := s.sizes[0]; first.large() {
		s.large = newPager(s.client, s.dbs[0], s.names[0], first.kind)
	} else {
		for bytes := first.bytes; n < min(s.at, len(s.names)); n++ {
			if bytes += s.sizes[n].bytes; bytes > scanBytes || s.sizes[n].large() {
				break
			}
		}
		err = s.dump(ctx, s.names[:n])
	}
	s.names, s.sizes = s.names[n:], s.sizes[n:]
	return err
}

// dump reads keys.
func (s *scan) dump(ctx context.Context, names []string) error {
	pipe := s.client.Pipeline()
	dumps, times := make([]*redis.StringCmd, len(names)), make([]*redis.Cmd, len(names))
	for i, name := range names {
		dumps[i], times[i] = pipe.Dump(ctx, name), pipe.Do(ctx, "PTTL", name)
	}
	exec(ctx, pipe)
	now, bytes := time.Now().UnixMilli(), 0
	exact := make([]*redis.Cmd, len(names))
	for i, name := range names {
		if left, _ := times[i].Int64(); left > 0 {
			exact[i] = pipe.Do(ctx, "PEXPIRETIME", name)
		}
	}
	exec(ctx, pipe)
	for i, name := range names {
		payload, err := dumps[i].Result()
		left, fault := times[i].Int64()
		r := &Record{DB: s.dbs[0], Key: name}
		switch {
		case errors.Is(err, redis.Nil) || left == -2:
			r.Skip = vanished
		case err != nil || fault != nil:
			if err = errors.Join(err, fault); !refused(err) {
				return err
			}
			r.Fault = fmt.Sprintf("DUMP and PTTL: %v", err)
		default:
			if left >= 0 {
				r.ExpireAt = expiry(exact[i], now+max(left, 1))
			}
			r.hold(payload)
		}
		bytes += len(payload)
		s.queue = append(s.queue, r)
	}
	s.read += int64(len(names))
	s.at = max(1, min(scanMost, 2*s.at, s.at*scanBytes/max(bytes, 1)))
	return nil
}

// expiry returns the reply to PEXPIRETIME, which verify compares, or the estimate if there is none, as before Redis 7.
func expiry(reply *redis.Cmd, estimate int64) int64 {
	if reply != nil {
		if at, _ := reply.Int64(); at > 0 {
			return at
		}
	}
	return estimate
}

// hold keeps what DUMP answered: as it is, if a node takes that.
func (r *Record) hold(payload string) {
	v, err := rdb.ParseDump([]byte(payload))
	if err == nil && v.Deadlines == nil && fits(v.Kind, r.Key, len(payload)) {
		r.Payload = []byte(payload)
		return
	}
	if v, err = rdb.ReadDump([]byte(payload)); err != nil {
		r.Fault = err.Error()
		return
	}
	*r = *fromValue(&rdb.Key{DB: r.DB, Name: r.Key, ExpireAt: r.ExpireAt, Value: v})
}

func (s *scan) Done() float64 {
	if s.total == 0 {
		return 0
	}
	return min(1, float64(s.read)/float64(s.total))
}

func (s *scan) Close() error {
	if s.client == nil {
		return nil
	}
	err := s.client.Close()
	s.client = nil
	return err
}
