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
				c.save()
				if cold := len(leader.coldFiles()) > 0; cold != (name == "cold") {
					t.Fatalf("%d files of cold data", len(leader.coldFiles()))
				}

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
