package ingest

import (
	"context"
	"errors"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/fsm/rdb"
)

// guessedElement is the size assumed for an element if the server does not allow MEMORY USAGE.
const guessedElement = 1 << 10

// A keySize estimates how large a key on a server is. The zero value stands for a small key.
type keySize struct {
	bytes int
	kind  rdb.Kind // String unless the key is known to have elements
}

// large reports whether the key is to be read in pages, because DUMP's reply might not fit in memory.
func (s keySize) large() bool { return s.kind != rdb.String && s.bytes > wholeLimit(s.kind) }

// measure estimates the sizes of keys.
func measure(ctx context.Context, c *redis.Client, names []string) ([]keySize, error) {
	sizes := make([]keySize, len(names))
	all := make([]int, len(names))
	for i := range all {
		all[i] = i
	}
	var suspects, uncounted []int
	err := askEach(ctx, c, all, func(i int) []any { return []any{"MEMORY", "USAGE", names[i]} }, func(i int, reply *redis.Cmd) {
		sizes[i].bytes, _ = reply.Int()
		if sizes[i].bytes > maxWhole || reply.Err() != nil && !errors.Is(reply.Err(), redis.Nil) {
			suspects = append(suspects, i)
		}
	})
	if err != nil {
		return nil, err
	}
	err = askEach(ctx, c, suspects, func(i int) []any { return []any{"TYPE", names[i]} }, func(i int, reply *redis.Cmd) {
		for k, commands := range kinds {
			if k != rdb.String && reply.Val() == commands.name {
				if sizes[i].kind = k; sizes[i].bytes == 0 {
					uncounted = append(uncounted, i)
				}
			}
		}
	})
	if err != nil {
		return nil, err
	}
	return sizes, askEach(ctx, c, uncounted, func(i int) []any { return []any{kinds[sizes[i].kind].count, names[i]} }, func(i int, reply *redis.Cmd) {
		n, _ := reply.Int()
		sizes[i].bytes = min(n, maxString/guessedElement+1) * guessedElement
	})
}

// askEach sends a command for each item in one pipeline. Error replies are passed on like others.
func askEach[T any](ctx context.Context, c *redis.Client, items []T, command func(T) []any, got func(T, *redis.Cmd)) error {
	pipe := c.Pipeline()
	replies := make([]*redis.Cmd, len(items))
	for at, item := range items {
		replies[at] = pipe.Do(ctx, command(item)...)
	}
	exec(ctx, pipe)
	for at, item := range items {
		if err := replies[at].Err(); err != nil && !refused(err) {
			return err
		}
		got(item, replies[at])
	}
	return nil
}
