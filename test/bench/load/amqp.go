package load

import (
	"context"
	"errors"
	"net"

	amqp "github.com/rabbitmq/amqp091-go"
)

// DialAMQP connects to RabbitMQ until ctx ends.
func DialAMQP(ctx context.Context, addr string) (*amqp.Channel, error) {
	socket, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { socket.Close() })
	conn, err := amqp.Open(socket, amqp.Config{SASL: []amqp.Authentication{&amqp.PlainAuth{Username: "guest", Password: "guest"}}, Vhost: "/", Locale: "en_US"})
	if err != nil {
		return nil, err
	}
	return conn.Channel()
}

// A QuorumBroker is a quorum queue on three nodes of RabbitMQ.
type QuorumBroker struct{ Addr, Queue string }

// Declare creates the queue. The node at Addr becomes its leader.
func (b QuorumBroker) Declare(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ch, err := DialAMQP(ctx, b.Addr)
	if err != nil {
		return err
	}
	_, err = ch.QueueDeclare(b.Queue, true, false, false, false, amqp.Table{"x-queue-type": "quorum", "x-quorum-initial-group-size": 3})
	return err
}

// Producer waits for the publisher confirm of each job.
func (b QuorumBroker) Producer(ctx context.Context) (func(string) error, error) {
	ch, err := DialAMQP(ctx, b.Addr)
	if err != nil {
		return nil, err
	}
	confirms := ch.NotifyPublish(make(chan amqp.Confirmation, 1))
	return func(job string) error {
		err := ch.Publish("", b.Queue, false, false, amqp.Publishing{DeliveryMode: amqp.Persistent, Body: []byte(job)})
		if err == nil && !(<-confirms).Ack {
			return errors.New("a job was not confirmed")
		}
		return err
	}, ch.Confirm(false)
}

// Worker has a prefetch count of 1, so it gets the next job once its acknowledgement has taken effect.
func (b QuorumBroker) Worker(ctx context.Context) (func() (string, error), error) {
	ch, err := DialAMQP(ctx, b.Addr)
	if err != nil {
		return nil, err
	}
	if err := ch.Qos(1, 0, false); err != nil {
		return nil, err
	}
	deliveries, err := ch.Consume(b.Queue, "", false, false, false, false, nil)
	return func() (string, error) {
		d, open := <-deliveries
		if !open {
			return "", errors.New("the connection has closed")
		}
		return string(d.Body), d.Ack(false)
	}, err
}
