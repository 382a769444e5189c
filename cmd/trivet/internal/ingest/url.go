package ingest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/cmd/trivet/internal/input"
)

// An Origin is a Redis to read from.
type Origin struct {
	options *redis.Options
	db      int // the only one wanted, or allDatabases
}

// sourceTime is how long Redis may say nothing: its replicas are as patient.
const sourceTime = time.Minute

// IsURL reports whether what was asked for is no file.
func IsURL(s string) bool { return strings.Contains(s, "://") }

// ParseURL reads redis://[user:password@]host[:port][/db], or the same with
// rediss for TLS. A password that is not there comes from REDISCLI_AUTH.
func ParseURL(s string) (*Origin, error) {
	o := &Origin{db: allDatabases}
	u, err := input.RedisURL(s)
	if err == nil {
		o.options, err = redis.ParseURL(u.String())
	}
	if err != nil {
		return nil, fmt.Errorf("URL of the Redis to import: %w", err)
	}
	if strings.Trim(u.Path, "/") != "" || u.Query().Has("db") {
		o.db = o.options.DB
	}
	if o.options.Password == "" {
		o.options.Password = os.Getenv("REDISCLI_AUTH")
	}
	o.options.DialTimeout, o.options.ReadTimeout, o.options.WriteTimeout = 10*time.Second, sourceTime, sourceTime
	o.options.MaxRetries, o.options.DialerRetries = -1, 1
	return o, nil
}

// Options returns how the server is reached.
func (o *Origin) Options() redis.Options { return *o.options }

// Skips reports whether the URL names another database.
func (o *Origin) Skips(db int) bool { return o.db != allDatabases && o.db != db }

// At returns the Origin with another address, for another shard.
func (o *Origin) At(addr string) *Origin {
	options := *o.options
	options.Addr = addr
	return &Origin{&options, o.db}
}

// Open returns the Source that the Redis is: the file that it sends to a replica,
// or, where it refuses that, what SCAN and DUMP answer.
func (o *Origin) Open(ctx context.Context, p *Progress) (Source, error) {
	f, err := o.fetch(ctx, p)
	var r *refusal
	if errors.As(err, &r) {
		if needsPassword(r) {
			return nil, errNoPassword
		}
		p.Say("Redis refuses to replicate its data (%v): reading key by key, with SCAN and DUMP.", r)
		return o.scan(ctx)
	}
	if err != nil {
		return nil, err
	}
	s, err := newFile(f, o.db)
	if err != nil {
		return nil, errors.Join(err, os.Remove(f.Name()))
	}
	s.remove = true
	return s, nil
}

var errNoPassword = errors.New("the server to import from needs a password: set REDISCLI_AUTH, or use redis://:PASSWORD@host:port")

func needsPassword(reply error) bool { return strings.HasPrefix(reply.Error(), "NOAUTH") }
