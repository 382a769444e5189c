// Command actions is the client and the worker of asynq for TestActions. See ../../actions_test.go.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/hibiken/asynq"
	"github.com/redis/go-redis/v9"
)

const queue = "pay"

func main() {
	server := asynq.RedisClientOpt{Addr: os.Getenv("NODES")}
	if os.Args[1] == "work" {
		if err := work(server); err != nil {
			log.Fatal(err)
		}
		return
	}
	c := client{asynq.NewClient(server), asynq.NewInspector(server)}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		command, id, _ := strings.Cut(lines.Text(), " ")
		reply, err := c.answer(command, id)
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println("done", reply)
	}
}

func work(server asynq.RedisClientOpt) error {
	r := redis.NewClient(&redis.Options{Addr: server.Addr})
	return asynq.NewServer(server, asynq.Config{
		Queues: map[string]int{queue: 1}, Concurrency: 1, TaskCheckInterval: 50 * time.Millisecond,
		RetryDelayFunc: func(int, error, *asynq.Task) time.Duration { return time.Hour },
	}).Run(asynq.HandlerFunc(func(ctx context.Context, _ *asynq.Task) error {
		id, _ := asynq.GetTaskID(ctx)
		if r.Del(ctx, "hold").Val() == 1 {
			r.SAdd(ctx, "held", id)
			select {}
		}
		if r.Exists(ctx, "broken").Val() == 1 {
			return fmt.Errorf("card %s declined", id)
		}
		return r.SAdd(ctx, "ran", id).Err()
	}))
}

type client struct {
	tasks     *asynq.Client
	inspector *asynq.Inspector
}

func (c client) add(options ...asynq.Option) (any, error) {
	info, err := c.tasks.Enqueue(asynq.NewTask("charge", []byte("5")), append(options, asynq.Queue(queue))...)
	if err != nil {
		return nil, err
	}
	return info.ID, nil
}

func (c client) answer(command, id string) (any, error) {
	switch command {
	case "add":
		return c.add(asynq.MaxRetry(0))
	case "delay":
		return c.add(asynq.ProcessIn(time.Hour))
	case "flaky":
		return c.add(asynq.MaxRetry(1))
	case "unique":
		return c.add(asynq.ProcessIn(time.Hour), asynq.Unique(time.Hour))
	case "exists":
		_, err := c.inspector.GetTaskInfo(queue, id)
		if errors.Is(err, asynq.ErrTaskNotFound) {
			return false, nil
		}
		return true, err
	case "pause":
		return "", c.inspector.PauseQueue(queue)
	case "counts":
		q, err := c.inspector.GetQueueInfo(queue)
		if err != nil {
			return nil, err
		}
		text, err := json.Marshal(map[string]any{"waiting": q.Pending, "delayed": q.Scheduled + q.Retry, "failed": q.Archived, "paused": q.Paused})
		return string(text), err
	}
	return nil, fmt.Errorf("unknown command %q", command)
}
