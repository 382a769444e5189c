package move

import (
	"context"
	"iter"
	"strings"

	"github.com/redis/go-redis/v9"
)

// An asker sends a command and returns its reply. That is nil if the key is missing or has another type by now.
type asker func(args ...any) any

// inLockstep runs readers that each send one command after the other. The next commands of all go out as one
// pipeline.
func inLockstep(ctx context.Context, client *redis.Client, readers []func(asker)) error {
	var waiting []func() (*redis.Cmd, bool)
	for _, read := range readers {
		next, stop := iter.Pull(func(yield func(*redis.Cmd) bool) {
			going := true
			read(func(args ...any) any {
				cmd := redis.NewCmd(ctx, args...)
				going = going && yield(cmd)
				return cmd.Val()
			})
		})
		defer stop()
		waiting = append(waiting, next)
	}
	for len(waiting) > 0 {
		pipe, left := client.Pipeline(), waiting[:0]
		for _, next := range waiting {
			if cmd, ok := next(); ok {
				_ = pipe.Process(ctx, cmd) // it only queues the command
				left = append(left, next)
			}
		}
		waiting = left
		sent, _ := pipe.Exec(ctx) // each command has its own error
		for _, cmd := range sent {
			if err := cmd.Err(); err != nil && !keyChanged(err) {
				return err
			}
		}
	}
	return nil
}

func keyChanged(err error) bool {
	text := err.Error()
	return isNil(err) || strings.HasPrefix(text, "WRONGTYPE") || strings.HasPrefix(text, "NOGROUP") || text == "ERR no such key"
}
