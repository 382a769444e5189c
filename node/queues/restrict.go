package queues

import (
	"context"
	"errors"

	"github.com/trivetdb/trivet/resp"
)

// Restrict returns a connection to the node's own state that shows what a user would see on the Redis port. Do may be
// nil, and then so is the result.
func (k *Catalog) Restrict(do Do, allowed func(command []string) bool) Do {
	if do == nil {
		return nil
	}
	list := Run(func(ctx context.Context, words ...string) (resp.Value, error) {
		return k.Answer(ctx, words[2:], allowed)
	})
	return func(ctx context.Context, args ...any) (any, error) {
		switch {
		case !allowed(texts(args)):
		case args[0] != "QUEUE" || args[1] != "LIST":
			return do(ctx, args...)
		case allowed([]string{"SCAN", "0"}):
			return list.Do(ctx, args...)
		}
		return nil, errors.New("NOPERM hidden")
	}
}
