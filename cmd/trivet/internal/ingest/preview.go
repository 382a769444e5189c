package ingest

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/redis/go-redis/v9"
)

// A Forecast is what an import would meet.
type Forecast struct {
	Keys, Libraries int
	Existing        Group // keys that the cluster has already
	Unfit           Group // keys that it cannot hold, or not in full
}

func (g *Group) add(name string) {
	if g.Count++; len(g.Names) < namesShown {
		g.Names = append(g.Names, name)
	}
}

// String lists the names.
func (g *Group) String() string {
	text := strings.Join(g.Names, "; ")
	if more := g.Count - len(g.Names); more > 0 {
		text += fmt.Sprintf("; and %d more", more)
	}
	return text
}

// Preview reads a whole source, and writes nothing. Open returns a new client of one of the cluster's databases.
func Preview(ctx context.Context, src Source, open func(db int) *redis.Client) (*Forecast, error) {
	f := &Forecast{}
	var batch []*Record // of one database, without their values
	for {
		r, err := src.Next(ctx)
		if len(batch) > 0 && (err != nil || r.DB != batch[0].DB || len(batch) == batchKeys) {
			if err := f.lookUp(ctx, open(batch[0].DB), batch); err != nil {
				return nil, err
			}
			batch = nil
		}
		switch {
		case err == io.EOF:
			return f, nil
		case err != nil:
			return nil, err
		case r.more || r.Skip != "":
		case r.Fault != "":
			f.Unfit.add(r.name() + ": " + r.Fault)
		case r.Library != "":
			f.Libraries++
		default:
			if f.Keys++; len(r.Losses) > 0 {
				f.Unfit.add(r.name() + ": " + r.Losses[0])
			}
			batch = append(batch, &Record{DB: r.DB, Key: r.Key})
		}
	}
}

func (f *Forecast) lookUp(ctx context.Context, c *redis.Client, batch []*Record) error {
	defer c.Close()
	return askEach(ctx, c, batch, func(r *Record) []any { return []any{"exists", r.Key} }, func(r *Record, reply *redis.Cmd) {
		if err := reply.Err(); err != nil {
			f.Unfit.add(r.name() + ": " + replyText(err))
		} else if reply.Val() != int64(0) {
			f.Existing.add(r.name())
		}
	})
}
