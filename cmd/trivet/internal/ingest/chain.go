package ingest

import (
	"context"
	"fmt"
	"io"
)

// Chain returns a Source that reads servers one after the other, such as the shards of a Redis Cluster. It
// opens each when its turn comes.
func Chain(origins []*Origin, p *Progress) Source { return &chain{origins: origins, progress: p} }

type chain struct {
	origins  []*Origin
	progress *Progress
	done     int    // origins
	current  Source // nil between two
}

func (c *chain) Next(ctx context.Context) (*Record, error) {
	for c.done < len(c.origins) {
		if c.current == nil {
			source, err := c.origins[c.done].Open(ctx, c.progress)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", c.origins[c.done].options.Addr, err)
			}
			c.current = source
		}
		if r, err := c.current.Next(ctx); err != io.EOF {
			return r, err
		}
		if err := c.Close(); err != nil {
			return nil, err
		}
		c.done++
	}
	return nil, io.EOF
}

func (c *chain) Done() float64 {
	part := 0.0
	if c.current != nil {
		part = c.current.Done()
	}
	return (float64(c.done) + part) / float64(max(len(c.origins), 1))
}

func (c *chain) Close() error {
	source := c.current
	if c.current = nil; source == nil {
		return nil
	}
	return source.Close()
}
