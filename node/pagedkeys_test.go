package node

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/node/internal/sim/memfs"
)

// pagedKeys have names that together take more than the memory of a smallNode. Their values are too short to be cold,
// so all that is in segments is keys.
const pagedKeys, pagedName = 2000, 200

func pagedKey(n int) string { return fmt.Sprintf("%0*d", pagedName, n) }

// startPaged starts small nodes with keys that live for five minutes. With several, the last has memory for all of them.
func startPaged(t *testing.T, nodes int) *cluster {
	t.Helper()
	started := 0
	c := startCluster(t, nodes, func(conf *Config) {
		smallNode(conf)
		if started++; started == 3 {
			conf.Host.DataMemory = 64 << 20
		}
	})
	m := c.settled()
	const script = "for i = ARGV[1], ARGV[1] + 49 do redis.call('SET', string.rep('0', ARGV[2] - #tostring(i)) .. i, i, 'EX', 300) end return 1"
	for n := 0; n < pagedKeys; n += 50 {
		m.must("EVAL", script, 0, n, pagedName)
	}
	c.save()
	if f := c.members[0].replica.Summary().Footprint; f.Resident > pagedKeys*pagedName/2 {
		t.Fatalf("the keys are in memory: %+v", f)
	}
	return c
}

// readPaged reads all the keys, and returns the first error.
func readPaged(t *testing.T, m *member) error {
	t.Helper()
	conn := m.client()
	defer conn.Close()
	for first := 0; first < pagedKeys; first += 50 {
		var keys []string
		for n := range 50 {
			keys = append(keys, pagedKey(first+n))
		}
		values, err := conn.MGet(t.Context(), keys...).Result()
		if err != nil {
			return err
		}
		for n, v := range values {
			if v != fmt.Sprint(first+n) {
				t.Fatalf("key %d has the value %v", first+n, v)
			}
		}
	}
	return nil
}

func TestPagedKeysSurviveAndExpire(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startPaged(t, 1)
		m := c.members[0]
		var writes atomic.Int64
		m.machine.OnDisk(func(op memfs.Op, path string) {
			if filepath.Ext(path) == ".seg" && op == memfs.Write {
				writes.Add(1)
			}
		})
		m.process.LosePower()
		m.kill()
		m.start()
		c.settled()
		if err := readPaged(t, m); err != nil || writes.Load() > 0 {
			t.Errorf("a restart writes to segments %d times: %v", writes.Load(), err)
		}
		time.Sleep(5 * time.Minute)
		until(t, "the keys expire", func() bool { return m.must("DBSIZE") == int64(0) })
		c.shrinksTo(0)
	})
}

// The catalog finds queues whose keys are on disk, and reads few of the others.
func TestQueuesAmongPagedKeys(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startPaged(t, 1)
		m := c.members[0]
		queues := strings.Repeat("q", pagedName)
		m.must("EVAL", "for i = 1, 50 do redis.call('RPUSH', ARGV[1] .. i, ARGV[1]) end", 0, queues)
		m.must("EVAL", "for i = 1, 500 do redis.call('SET', ARGV[1] .. ':' .. i, i) end", 0, queues) // they displace the lists
		c.save()
		m.kill()
		m.start()
		c.settled()
		var listing string
		until(t, "the queues are known", func() bool {
			listing = fmt.Sprint(m.must("QUEUE", "LIST"))
			return listing != "[]"
		})
		for i := 1; i <= 50; i++ {
			if !strings.Contains(listing, fmt.Sprint(queues, i, " ")) {
				t.Errorf("queue %d is not listed", i)
			}
		}
		if reads := m.replica.ColdStats().Reads; reads < 50 || reads > pagedKeys/4 {
			t.Errorf("the node has read %d records", reads)
		}
	})
}

// The node must not say that the key is missing. It gets the state of another, which has other keys in memory.
func TestDamagedPage(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startPaged(t, 3)
		c.sameState()
		if f := c.members[2].replica.Summary().Footprint; f.Cold > 0 {
			t.Fatalf("the large node has cold data: %+v", f)
		}
		m := c.members[0]
		m.damageCold(4)
		var reply redis.Error
		if err := readPaged(t, m); err == nil || errors.As(err, &reply) && kindOf(err) != "loading" {
			t.Errorf("the node answers: %v", err)
		}
		if why := m.restartOnRequest(); !strings.Contains(why.Error(), ".seg") || m.dir.StateDamage() == nil {
			t.Errorf("the node does not name the segment, or finds no damage: %v", why)
		}
		c.recovered()
		c.sameState()
		if err := readPaged(t, m); err != nil {
			t.Error(err)
		}
	})
}
