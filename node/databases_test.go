package node

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/backend"
)

// in returns one connection to a database.
func (m *member) in(t *testing.T, db int) *redis.Conn {
	t.Helper()
	client := m.client()
	conn := client.Conn()
	t.Cleanup(func() { client.Close() })
	if err := conn.Select(context.Background(), db).Err(); err != nil {
		t.Fatal(err)
	}
	return conn
}

func (m *member) problems(check string) (found []string) {
	for _, p := range m.Report(context.Background()).Problems {
		if p.Check == check {
			found = append(found, p.What)
		}
	}
	return found
}

func TestTeamsShareACluster(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, func(conf *Config) {
			conf.Settings = map[string]string{"databases": "64", "db-maxmemory": "1=100kb 40=100kb", "db-maxmemory-policy": "40=allkeys-lrm"}
		})
		ctx, value := context.Background(), strings.Repeat("v", 1000)
		follower := c.others(c.settled())[0]
		flood, cache, quiet := follower.in(t, 1), follower.in(t, 40), follower.in(t, 63)
		var refusal error
		for i := range 200 {
			refusal = flood.RPush(ctx, "q", value).Err()
			if err := cache.Set(ctx, fmt.Sprint(i), value, 0).Err(); err != nil {
				t.Fatal(err)
			}
			if err := quiet.RPush(ctx, "q", value).Err(); err != nil {
				t.Fatal(err)
			}
		}
		if refusal == nil || !strings.Contains(refusal.Error(), "database 1 has no space for this within its quota of 102400 bytes") {
			t.Errorf("the flood ends with %v", refusal)
		}
		info := quiet.Info(ctx, "databases").Val()
		for _, want := range []string{"maxmemory=102400,policy=noeviction,evicted_keys=0,full=1,jobs_held=0\r\ndatabase_40:", "policy=allkeys-lrm,evicted_keys=1", "database_63:keys=1,bytes=2"} {
			if !strings.Contains(info, want) {
				t.Errorf("INFO lacks %q:\n%s", want, info)
			}
		}
		if got := follower.problems(backend.CheckProducers); len(got) != 1 || !strings.Contains(got[0], "database 1 has reached its quota") {
			t.Errorf("the problems are %q", got)
		}
		follower.must("CONFIG", "SET", "db-maxmemory", "+ 1=1mb")
		if err := flood.RPush(ctx, "q", value).Err(); err != nil || follower.config("db-maxmemory") != "1=1048576 40=102400" {
			t.Errorf("with the quotas %s: %v", follower.config("db-maxmemory"), err)
		}
		for want, err := range map[string]error{
			"out of range":            quiet.Select(ctx, 64).Err(),
			"cannot go back to fewer": quiet.ConfigSet(ctx, "databases", "16").Err(),
			"allkeys-lrm":             quiet.ConfigSet(ctx, "db-maxmemory-policy", "2=allkeys-lru").Err(),
		} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
		c.sameState()
	})
}

// A client that ignores the error of SELECT must not end up in database 0 while the cluster lacks its configured databases.
func TestConfiguredDatabaseIsNeverRefused(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := newCluster(t, 1, func(conf *Config) { conf.Settings, conf.MaxLevel = map[string]string{"databases": "64"}, "5" })
		c.start()
		client := c.settled().client()
		defer client.Close()
		err := client.Do(context.Background(), "SELECT", 40).Err()
		if _, replied := err.(redis.Error); err == nil || replied {
			t.Errorf("got %v, want the connection closed", err)
		}
	})
}

// One node's stray file must not evict a queue when that node comes to lead.
func TestConfigurationNeedsAMajority(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		c := startCluster(t, 3, nil)
		leader := c.settled()
		leader.must("RPUSH", "jobs", strings.Repeat("j", 1000))
		reconfigure := func(m *member) {
			m.stop()
			m.conf.Settings = map[string]string{"db-maxmemory": "0=100", "db-maxmemory-policy": "0=allkeys-lrm"}
			m.start()
			c.settled()
		}
		stray := c.others(leader)[0]
		reconfigure(stray)
		leader.must("RAFT", "TRANSFER", stray.conf.Name)
		until(t, "the stray node leads", stray.group.Leads)
		time.Sleep(time.Minute)
		if got := leader.problems(backend.CheckSettings); len(got) != 2 || leader.config("db-maxmemory") != "" || leader.replica.KeyCount() != 1 {
			t.Fatalf("%d keys, the quotas %q, and the problems %q", leader.replica.KeyCount(), leader.config("db-maxmemory"), got)
		}
		reconfigure(leader)
		until(t, "the quota of the majority", func() bool { return leader.config("db-maxmemory") == "0=100" })
	})
}

// otherValues has a value to configure and one to set, for each setting that takes no small number.
var otherValues = map[string][2]string{
	"client-output-buffer-limit": {"normal 5000000 0 0 slave 0 0 0 pubsub 6000000 0 0", "normal 7000000 0 0 slave 0 0 0 pubsub 6000000 0 0"},
	"db-maxmemory":               {"2=1000000", "2=2000000"},
	"db-maxmemory-policy":        {"2=allkeys-lrm", "2=volatile-lrm"},
	"maxmemory":                  {"50000000", "60000000"},
	"maxmemory-clients":          {"50000000", "60000000"},
	"maxmemory-policy":           {"volatile-ttl", "noeviction"},
	"notify-keyspace-events":     {"lE", "sE"},
	"protected-mode":             {"no", "no"}, // or the test could not connect
	"queue-limits":               {"mail=5", "mail=6"},
	"undelivered-pops":           {"drop", "return"},
	"work-limit":                 {"50000000", "60000000"},
	"work-memory":                {"50000000", "60000000"},
	"worker-users":               {"worker", "default"},
}

// Each setting can be configured. CONFIG SET overrides that, also after a restart, and the status says so.
func TestConfiguredSettings(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T) {
		names := slices.DeleteFunc(fsm.SettingNames(), func(name string) bool { return name == fsm.SentinelSaved || name == fsm.DatabaseCount })
		value := func(name string, which int) string {
			if values, listed := otherValues[name]; listed {
				return values[which]
			}
			return fmt.Sprint(900 + which)
		}
		c := startCluster(t, 3, func(conf *Config) {
			for _, f := range conf.Flags() {
				switch field := f.Field.(type) {
				case SettingValue:
					if f.Setting != fsm.DatabaseCount {
						field.Set(value(f.Setting, 0))
					}
				case *string:
					if f.Setting != "" {
						*field = value(f.Setting, 0)
					}
				}
			}
			conf.MaxClients = 900
		})
		everywhere := func(which, overridden int) {
			t.Helper()
			c.settled()
			for _, m := range c.members {
				for _, name := range names {
					until(t, name+" "+value(name, which), func() bool { return m.config(name) == value(name, which) })
				}
				if got := m.problems(backend.CheckSettings); len(got) != overridden {
					t.Errorf("the problems are %q", got)
				}
			}
		}
		everywhere(0, 0)
		for _, name := range names {
			c.members[0].must("CONFIG", "SET", name, value(name, 1))
		}
		for _, m := range c.members {
			m.stop()
			m.start()
			c.settled()
		}
		everywhere(1, len(names)-1)
		for _, name := range names {
			back := fsm.Unset
			if name == fsm.WorkerUsers {
				back = ""
			}
			c.members[0].must("CONFIG", "SET", name, back)
		}
		everywhere(0, 0)
		c.sameState()
	})
}
