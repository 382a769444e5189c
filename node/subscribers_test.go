package node

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/random"
)

// TestPublishCountsAllNodes changes subscriptions at random nodes, and publishes at another as soon as that is confirmed.
// The links between nodes are slow, so a confirmation that did not wait for them would show.
func TestPublishCountsAllNodes(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c, r, ctx := startCluster(t, 3, nil), random.New(t), t.Context()
		c.net.Delay(5 * time.Millisecond)
		var subscribers []*rawConn
		for _, m := range c.members {
			subscribers = append(subscribers, m.dial("PING"), m.dial("PING"))
		}
		kinds := []struct{ prefix, name, publish string }{{"", "news", "PUBLISH"}, {"P", "n*", "PUBLISH"}, {"S", "news", "SPUBLISH"}}
		has, want := map[[2]int]bool{}, map[string]int64{}
		for step := range 100 {
			who, which := r.IntN(len(subscribers)), r.IntN(len(kinds))
			kind, key := kinds[which], [2]int{who, which}
			verb, change := "SUBSCRIBE", int64(1)
			if has[key] {
				verb, change = "UNSUBSCRIBE", -1
			}
			has[key] = !has[key]
			want[kind.publish] += change
			subscribers[who].SendText(fmt.Sprintf("%s%s %s\r\n", kind.prefix, verb, kind.name))
			for !strings.EqualFold(firstWord(subscribers[who].Receive()), kind.prefix+verb) { // messages come in between
			}

			publisher := c.members[r.IntN(3)].client()
			pipe := publisher.Pipeline()
			if r.IntN(2) == 0 {
				pipe = publisher.TxPipeline()
			}
			count := pipe.Do(ctx, kind.publish, "news", step)
			if _, err := pipe.Exec(ctx); err != nil || count.Val() != want[kind.publish] {
				t.Fatalf("step %d: %s after %s%s returns %v, %v; want %d", step, kind.publish, kind.prefix, verb, count.Val(), err, want[kind.publish])
			}
			publisher.Close()
		}
	})
}

func firstWord(v resp.Value) string {
	if len(v.Elems) == 0 {
		return ""
	}
	return v.Elems[0].Str
}

// A node that is cut off holds up no PUBLISH, and its subscribers cease to count. One that restarts learns those of the others.
func TestPublishCountsThroughFailures(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c, ctx := startCluster(t, 3, nil), t.Context()
		leader := c.settled()
		lost := c.others(leader)[0]
		for _, m := range c.members {
			m.dial("SUBSCRIBE news").Receive()
		}
		counts := func(conn *redis.Client, want int64) func() bool {
			return func() bool {
				began := time.Now()
				n, err := conn.Publish(ctx, "news", "hot").Result()
				if took := time.Since(began); err != nil || took > 100*time.Millisecond {
					t.Fatalf("PUBLISH took %v: %v", took, err)
				}
				return n == want
			}
		}
		atLeader := leader.client()
		until(t, "three subscribers", counts(atLeader, 3))
		c.isolate(lost)
		until(t, "two subscribers", counts(atLeader, 2))
		c.net.HealAll()
		until(t, "three subscribers again", counts(atLeader, 3))

		lost.stop()
		if !counts(atLeader, 2)() {
			t.Error("the subscriber of a node that has stopped still counts")
		}
		lost.start()
		c.settled()
		if !counts(lost.client(), 2)() {
			t.Error("a node that has started does not count the others' subscribers")
		}
	})
}
