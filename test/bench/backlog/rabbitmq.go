package backlog

import (
	"context"
	"fmt"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/trivetdb/trivet/test/bench/load"
)

// A quorumQueue is a queue of RabbitMQ. It has as many jobs in flight as a [pipeline].
type quorumQueue struct {
	// The consumer outlives a call of pop. Closing it would requeue what it has prefetched.
	deliveries <-chan amqp.Delivery
}

func (q *quorumQueue) push(ctx context.Context, addr string, from, to int64) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ch, err := load.DialAMQP(ctx, addr)
	if err != nil {
		return err
	}
	if err := ch.Confirm(false); err != nil {
		return err
	}
	const window = batchesAhead * batchJobs
	confirms := ch.NotifyPublish(make(chan amqp.Confirmation, window))
	var j job
	for sent := from; from < to; {
		for ; sent < min(to, from+window); sent++ {
			if err := ch.Publish("", key, false, false, amqp.Publishing{DeliveryMode: amqp.Persistent, Body: j.make(sent)}); err != nil {
				return err
			}
		}
		for end := min(from+batchJobs, to); from < end; from++ {
			if confirm := <-confirms; !confirm.Ack {
				return fmt.Errorf("job %d was not confirmed", from)
			}
		}
	}
	return nil
}

func (q *quorumQueue) pop(ctx context.Context, addr string, from, to int64) error {
	if q.deliveries == nil {
		ch, err := load.DialAMQP(ctx, addr)
		if err != nil {
			return err
		}
		if err := ch.Qos(batchesAhead*batchJobs, 0, false); err != nil {
			return err
		}
		if q.deliveries, err = ch.Consume(key, "", false, false, false, false, nil); err != nil {
			return err
		}
	}
	var j job
	for n := from; n < to; n++ {
		d, open := <-q.deliveries
		if !open {
			return fmt.Errorf("the connection closed before job %d", n)
		}
		if err := j.check(n, d.Body); err != nil {
			return err
		}
		if (n+1)%batchJobs == 0 || n+1 == to {
			if err := d.Ack(true); err != nil {
				return err
			}
		}
	}
	return nil
}

func (q *quorumQueue) holds(ctx context.Context, addr string, from, to int64) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ch, err := load.DialAMQP(ctx, addr)
	if err != nil {
		return err
	}
	state, err := ch.QueueDeclarePassive(key, true, false, false, false, nil)
	if err == nil && int64(state.Messages) != to-from {
		return fmt.Errorf("the queue has %d jobs, want %d", state.Messages, to-from)
	}
	return err
}
