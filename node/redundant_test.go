package node

import (
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/test/random"
)

// RQ's registration of a known queue needs no log entry, and is right even at a node that has not seen the last removal.
func TestRedundantTransactions(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, func(conf *Config) { conf.OnFollower, conf.Reads = Forward, Local })
		c.settled()
		ctx, rng := t.Context(), random.New(t)
		var conns []*redis.Client
		for _, m := range c.members {
			conns = append(conns, m.client())
		}
		register := func(conn *redis.Client) (int64, error) {
			tx := conn.TxPipeline()
			added := tx.SAdd(ctx, "rq:queues", "rq:queue:default")
			_, err := tx.Exec(ctx)
			return added.Val(), err
		}
		for i := range 300 {
			removed := i == 0 || rng.IntN(2) == 0
			if removed {
				if err := conns[rng.IntN(3)].Del(ctx, "rq:queues").Err(); err != nil {
					t.Fatal(err)
				}
			}
			if added, err := register(conns[rng.IntN(3)]); err != nil || (added == 1) != removed {
				t.Fatalf("step %d: got %d, %v; removed is %v", i, added, err, removed)
			}
		}
		time.Sleep(time.Second)
		leader := c.settled()
		before := leader.replica.Applied()
		for i := range 60 {
			if added, err := register(conns[i%3]); added != 0 || err != nil {
				t.Fatal(added, err)
			}
		}
		if entries := leader.replica.Applied() - before; entries > 5 {
			t.Errorf("60 registrations took %d entries", entries)
		}
		for i, m := range c.members {
			c.isolate(m)
			if _, err := register(conns[i]); err == nil {
				t.Errorf("%s acknowledges without a majority", m.host)
			}
		}
	})
}
