// Command count is the census program of asynq. The setup is its queue. See ../../conformance_test.go.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/hibiken/asynq"
)

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}

func main() {
	server, queue := asynq.RedisClientOpt{Addr: os.Getenv("NODES")}, os.Args[1]
	client, inspector := asynq.NewClient(server), asynq.NewInspector(server)
	task := asynq.NewTask("greet", []byte("needle"), asynq.Queue(queue))
	id := must(client.Enqueue(task, asynq.Retention(time.Hour))).ID
	worker := asynq.NewServer(server, asynq.Config{Queues: map[string]int{queue: 1}})
	must(0, worker.Start(asynq.HandlerFunc(func(_ context.Context, t *asynq.Task) error {
		_, err := t.ResultWriter().Write([]byte("DONE"))
		return err
	})))
	for must(inspector.GetTaskInfo(queue, id)).State != asynq.TaskStateCompleted {
		time.Sleep(10 * time.Millisecond)
	}
	worker.Shutdown()
	fmt.Printf(`{"name":%q,"job":%q,"state":"completed","text":"DONE"}`+"\n", queue, id)
	must(client.Enqueue(task))
	id = must(client.Enqueue(asynq.NewTask("greet", []byte("[]"), asynq.Queue(queue)))).ID
	must(inspector.ArchiveAllPendingTasks(queue))
	fmt.Printf(`{"name":%q,"job":%q,"state":"failed","edit":["needle"]}`+"\n", queue, id)
	must(fmt.Scanln())
	if payload := must(inspector.GetTaskInfo(queue, id)).Payload; string(payload) != `["needle"]` {
		log.Fatalf("the payload is %s", payload)
	}
	for _, delay := range []time.Duration{0, 0, 0, time.Hour, time.Hour} {
		must(client.Enqueue(task, asynq.ProcessIn(delay)))
	}
	n := must(inspector.GetQueueInfo(queue))
	fmt.Printf(`{"name":%q,"waiting":%d,"running":%d,"delayed":%d,"failed":%d}`+"\n", queue, n.Pending, n.Active, n.Scheduled+n.Retry, n.Archived)
}
