package backlog

import (
	"context"

	"github.com/trivetdb/trivet/test/bench/load"
	"github.com/trivetdb/trivet/test/bench/peer"
)

func measureKvrocks(ctx context.Context, e *Env) error {
	return withCluster(ctx, e.Machine, peer.Kvrocks(e.Kvrocks), e.OthersMemory, func(ctx context.Context, c *cluster) error {
		return newTrial(e, "Kvrocks list", c, list{key: key}).fillRestartDrain(ctx)
	})
}

func measureRabbitMQ(ctx context.Context, e *Env) error {
	return withCluster(ctx, e.Machine, peer.RabbitMQ(e.RabbitMQ), e.OthersMemory, func(ctx context.Context, c *cluster) error {
		q := &quorumQueue{}
		if err := (load.QuorumBroker{Addr: c.addr(), Queue: key}).Declare(ctx); err != nil {
			return err
		}
		for _, addr := range c.Addrs { // a node that has not joined the cluster does not know the queue
			if err := c.Until(ctx, func() error { return q.holds(ctx, addr, 0, 0) }); err != nil {
				return err
			}
		}
		return newTrial(e, "RabbitMQ quorum queue", c, q).fillRestartDrain(ctx)
	})
}

func (t *trial) fillRestartDrain(ctx context.Context) error {
	if err := t.fill(ctx, t.env.Size.jobs()); err != nil {
		return err
	}
	if _, err := t.restart(ctx); err != nil {
		return err
	}
	if err := t.drain(ctx); err != nil {
		return err
	}
	return t.reportFigures()
}
