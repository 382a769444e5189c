// Command bench is for test/bench: bench ADDRESS JOBS adds the jobs one after the other, has a
// worker do them 50 at a time, and prints the seconds of both.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/hibiken/asynq"
)

func main() {
	redis := asynq.RedisClientOpt{Addr: os.Args[1]}
	jobs, err := strconv.Atoi(os.Args[2])
	if err != nil {
		log.Fatal(err)
	}
	client, began := asynq.NewClient(redis), time.Now()
	for n := range jobs {
		if _, err := client.Enqueue(asynq.NewTask("nothing", fmt.Append(nil, n))); err != nil {
			log.Fatal(err)
		}
	}
	added := time.Now()
	var left sync.WaitGroup
	left.Add(jobs)
	work := func(context.Context, *asynq.Task) error {
		left.Done()
		return nil
	}
	if err := asynq.NewServer(redis, asynq.Config{Concurrency: 50}).Start(asynq.HandlerFunc(work)); err != nil {
		log.Fatal(err)
	}
	left.Wait()
	fmt.Println(added.Sub(began).Seconds(), time.Since(added).Seconds())
}
