package node

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// TestClientsEverywhere asks one node for what clients of all do: who is there, who listens,
// and to end one.
func TestClientsEverywhere(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		c.settled()
		ctx := t.Context()
		asked := c.members[0].client()
		ids := map[int64]bool{}
		for _, m := range c.members {
			conn := m.client()
			sub := conn.Subscribe(ctx, "news", "at "+m.host)
			defer sub.Close()
			if _, err := sub.Receive(ctx); err != nil {
				t.Fatal(err)
			}
			patterns := conn.PSubscribe(ctx, "n*", m.host+"*")
			defer patterns.Close()
			if _, err := patterns.Receive(ctx); err != nil {
				t.Fatal(err)
			}
			named := m.client()
			defer named.Close()
			if err := named.Do(ctx, "CLIENT", "SETNAME", "worker-"+m.host).Err(); err != nil {
				t.Fatal(err)
			}
			id, err := named.ClientID(ctx).Result()
			if err != nil || ids[id] || id >= 1<<53 {
				t.Errorf("client %d on %s, %v; others are %v", id, m.host, err, ids)
			}
			ids[id] = true
		}
		until(t, "the subscribers of all nodes", func() bool {
			n, err := asked.PubSubNumSub(ctx, "news", "none").Result()
			return err == nil && n["news"] == 3 && n["none"] == 0
		})
		if got, err := asked.PubSubChannels(ctx, "*").Result(); err != nil || strings.Join(got, ",") != "at a,at b,at c,news" {
			t.Errorf("channels %q, %v", got, err)
		}
		until(t, "the patterns of all nodes, each once", func() bool {
			n, err := asked.PubSubNumPat(ctx).Result()
			return err == nil && n == 4
		})
		list, err := asked.ClientList(ctx).Result()
		for _, m := range c.members {
			if err != nil || !strings.Contains(list, "name=worker-"+m.host) || !strings.Contains(list, " node="+m.host+" ") {
				t.Errorf("CLIENT LIST misses the worker on %s, %v:\n%s", m.host, err, list)
			}
		}
		if got, err := asked.Do(ctx, "CLIENT", "LIST", "NAME", "worker-b", "NOT-DB", "1").Text(); err != nil || strings.Count(got, "\n") != 1 || !strings.Contains(got, " node=b ") {
			t.Errorf("CLIENT LIST NAME worker-b: %v\n%s", err, got)
		}
		if text, err := asked.Info(ctx, "clients").Result(); err != nil || !strings.Contains(text, "\r\nnode_connected_clients:") ||
			strings.Contains(text, "connected_clients:3\r\n") {
			t.Errorf("INFO: %v\n%s", err, text)
		}
		for id := range ids {
			if n, err := asked.ClientKillByFilter(ctx, "ID", strconv.FormatInt(id, 10)).Result(); err != nil || n != 1 {
				t.Errorf("%d clients %d were ended, %v", n, id, err)
			}
		}
		if list = asked.ClientList(ctx).Val(); strings.Contains(list, "name=worker-") {
			t.Errorf("they are still there:\n%s", list)
		}
		c.isolate(c.members[2])
		if n, err := asked.PubSubNumSub(ctx, "news").Result(); err != nil || n["news"] != 2 {
			t.Errorf("without one node, %v subscribers, %v", n, err)
		}
	})
}

// TestScriptsCounted has one node's clients run scripts: it alone counts what these call.
func TestScriptsCounted(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		c.settled()
		ctx := t.Context()
		for i, m := range c.members {
			for range i + 1 {
				if err := m.client().Eval(ctx, "return redis.call('INCR', KEYS[1])", []string{"n"}).Err(); err != nil {
					t.Fatal(err)
				}
			}
		}
		for i, m := range c.members {
			want := "cmdstat_incr:calls=" + strconv.Itoa(i+1) + ","
			until(t, m.host+" to say "+want, func() bool {
				text, err := m.client().Info(ctx, "commandstats").Result()
				return err == nil && strings.Contains(text, want)
			})
		}
	})
}

// Monitoring asks often, and would push the cause of an incident out of the slow log.
func TestSilentMemberMakesNoCommandSlow(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		c.settled()
		ctx := t.Context()
		leader := c.leaderOf(c.members...)
		asked := leader.client()
		if err := asked.Do(ctx, "SLOWLOG", "RESET").Err(); err != nil {
			t.Fatal(err)
		}
		c.isolate(c.members[(slices.Index(c.members, leader)+1)%3])
		began := time.Now()
		for _, command := range [][]any{{"INFO", "clients"}, {"CLIENT", "LIST"}, {"CLIENT", "LIST", "STEADY"}} {
			if err := asked.Do(ctx, command...).Err(); err != nil {
				t.Fatal(err)
			}
		}
		if took := time.Since(began); took < 100*time.Millisecond {
			t.Fatalf("nothing waited for the silent member: %v", took)
		}
		if slow, err := asked.SlowLogGet(ctx, 10).Result(); err != nil || len(slow) > 0 {
			t.Errorf("slow: %v, %v", slow, err)
		}
	})
}
