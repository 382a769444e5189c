// Command backlog is the backlog driver of asynq. See ../../backlog_driver_test.go.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/hibiken/asynq"
)

const queue = "q"

var (
	server    = asynq.RedisClientOpt{Addr: os.Getenv("NODES"), ReadTimeout: 10 * time.Minute}
	inspector = asynq.NewInspector(server)
)

// backlogs make one task, and return its ID.
var backlogs = map[string]func() string{
	"pending": func() string { return enqueue() },
	"due": func() string {
		due := time.Now().Add(time.Second)
		id := enqueue(asynq.ProcessAt(due))
		time.Sleep(time.Until(due))
		return id
	},
	"retry":     func() string { return process(errors.New("as told"), asynq.TaskStateRetry) },
	"completed": func() string { return process(nil, asynq.TaskStateCompleted) },
}

var operations = map[string]func(){
	"run_all_retry":       func() { must(inspector.RunAllRetryTasks(queue)) },
	"delete_all_pending":  func() { must(inspector.DeleteAllPendingTasks(queue)) },
	"archive_all_pending": func() { must(inspector.ArchiveAllPendingTasks(queue)) },
	"delete_queue":        func() { check(inspector.DeleteQueue(queue, true)) },
	"scheduler": func() {
		check(inspector.PauseQueue(queue)) // so that the server takes no task
		serve(asynq.Config{DelayedTaskCheckInterval: time.Millisecond}, nil)
		until(func() bool { return len(must(inspector.ListScheduledTasks(queue, asynq.PageSize(1)))) == 0 })
	},
	"janitor": func() {
		serve(asynq.Config{JanitorInterval: time.Microsecond}, nil)
		until(func() bool { return len(must(inspector.ListCompletedTasks(queue, asynq.PageSize(1)))) == 0 })
	},
}

func main() {
	if makeTask, ok := backlogs[os.Args[1]]; ok {
		fmt.Println("done", makeTask())
		return
	}
	fmt.Println("ready")
	bufio.NewScanner(os.Stdin).Scan()
	operations[os.Args[1]]()
	fmt.Println("done")
}

func enqueue(options ...asynq.Option) string {
	task := asynq.NewTask("remind", []byte(`{"user":1}`), asynq.Queue(queue))
	return must(asynq.NewClient(server).Enqueue(task, options...)).ID
}

// process runs one task that returns result, and waits until its retention is over.
func process(result error, state asynq.TaskState) string {
	id := enqueue(asynq.Retention(time.Second))
	s := serve(asynq.Config{JanitorInterval: time.Hour}, result)
	until(func() bool { return must(inspector.GetTaskInfo(queue, id)).State == state })
	s.Shutdown()
	time.Sleep(time.Second)
	return id
}

// serve starts a server whose tasks all return result.
func serve(config asynq.Config, result error) *asynq.Server {
	config.Queues = map[string]int{queue: 1}
	s := asynq.NewServer(server, config)
	check(s.Start(asynq.HandlerFunc(func(context.Context, *asynq.Task) error { return result })))
	return s
}

func until(condition func() bool) {
	for !condition() {
		time.Sleep(20 * time.Millisecond)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
