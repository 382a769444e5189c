package node

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// Keys are packed while their values stay resident, so that the node has no cold data at all, or once those are cold.
func TestPackedKeysSurvive(t *testing.T) {
	t.Parallel()
	const keys = 20_000
	for name, size := range map[string]int{"resident": 5, "cold": 120} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simulate(t, func(t *testing.T) {
				c := startCluster(t, 3, func(conf *Config) {
					smallNode(conf)
					conf.Host.DataMemory = 4 << 20
				})
				leader := c.settled()
				absent := c.others(leader)[0]
				absent.stop()
				store := func(from, to int) {
					for ; from < to; from += 500 {
						command := []any{"MSET"}
						for n := from; n < from+500; n++ {
							command = append(command, fmt.Sprint("key:", n), fmt.Sprintf("%0*d", size, n))
						}
						leader.must(command...)
					}
				}
				store(0, keys)
				leader.must("EVAL", "for i = 1, 600 do redis.call('SADD', 'in each snapshot', i .. string.rep('x', 1000)) end", 0)
				c.save()
				if cold := leader.replica.Summary().Footprint.Cold; (cold > 0) != (name == "cold") {
					t.Fatalf("%d bytes are cold", cold)
				}

				leader.must("EVAL", "for i = 1, 2000 do redis.call('SET', 'in a new block ' .. i, i) end", 0)
				time.Sleep(time.Second)
				c.others(leader)[1].must("SAVE")
				leader.must("SAVE")
				leader.must("SAVE") // finds nothing new, which must not count as a snapshot without blocks
				time.Sleep(2 * time.Second)
				last := leader.dir.NewestSnapshot()
				leader.must("SET", "log", strings.Repeat("x", int(last.Size/2)))
				if time.Sleep(time.Minute); leader.dir.NewestSnapshot().Index == last.Index {
					t.Error("an idle node keeps a log of half its snapshot")
				}

				absent.start()
				c.sameState()
				for _, m := range c.members {
					m.kill()
				}
				for _, m := range c.members {
					m.start()
				}
				c.settled()
				c.sameState()
				for n := 0; n < keys; n += 487 {
					if got := absent.must("GET", fmt.Sprint("key:", n)); got != fmt.Sprintf("%0*d", size, n) {
						t.Fatalf("key %d has %v", n, got)
					}
				}
			})
		})
	}
}

// startStored returns a cluster that has stored its blocks, and a stopped node that has none.
func startStored(t *testing.T, valueSize int) (c *cluster, absent *member) {
	c = startCluster(t, 3, func(conf *Config) {
		smallNode(conf)
		conf.Host.DataMemory = 8 << 20
	})
	leader := c.settled()
	absent = c.others(leader)[0]
	absent.stop()
	for from := 0; from < storedKeys; from += 500 {
		command := []any{"MSET"}
		for n := from; n < from+500; n++ {
			command = append(command, storedKey(n), fmt.Sprintf("%0*d", valueSize, n))
		}
		leader.must(command...)
	}
	for n := range 3 {
		c.save()
		leader.must("DEL", storedKey(n))
	}
	c.save()
	return c, absent
}

const storedKeys, storedName = 30_000, 60

func storedKey(n int) string { return fmt.Sprintf("%0*d", storedName, n) }

func TestSnapshotsReferToUnchangedKeys(t *testing.T) {
	t.Parallel()
	for name, size := range map[string]int{"resident": 5, "cold": 200} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simulate(t, func(t *testing.T) {
				c, absent := startStored(t, size)
				absent.start()
				c.sameState()
				for _, m := range c.members {
					m.kill()
					m.start()
				}
				leader := c.settled()
				leader.must("DEL", storedKey(3))
				c.sameState()
				c.save()
				for _, m := range c.members {
					if wrote := m.dir.NewestSnapshot().Size + m.dir.Cold().Written(); wrote > storedKeys*storedName/4 {
						t.Errorf("%s has written %d bytes for one deletion", m.id(), wrote)
					}
				}
				if n, got := absent.must("DBSIZE"), absent.must("GET", storedKey(4)); n != int64(storedKeys-4) || got != fmt.Sprintf("%0*d", size, 4) {
					t.Errorf("%v keys, of which one has %v", n, got)
				}
				leader.must("FLUSHALL")
				until(t, "the space is free", func() bool { return len(leader.coldFiles()) == 0 })
			})
		})
	}
}

func TestDamagedBlockAtStart(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c, m := startStored(t, 5)
		m.start()
		c.sameState()
		id := m.id()
		m.kill()
		m.damageCold(4)
		m.start()
		if m.dir.StateDamage() == nil || m.id() != id {
			t.Errorf("%s has become %s, with the damage %v", id, m.id(), m.dir.StateDamage())
		}
		c.recovered()
		c.sameState()
	})
}
