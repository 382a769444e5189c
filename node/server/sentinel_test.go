package server

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/trivetdb/trivet/resp"
)

const noSuchMaster = "-ERR No such master with that name\r\n"

// ofUnknownGroup has a Sentinel's reply to each subcommand that takes a name, if it does not watch that group.
var ofUnknownGroup = map[string]string{
	"GET-MASTER-ADDR-BY-NAME": "*-1\r\n", "GET-PRIMARY-ADDR-BY-NAME": "*-1\r\n", "RESET": ":0\r\n",
	"MASTER": noSuchMaster, "PRIMARY": noSuchMaster, "REPLICAS": noSuchMaster, "SLAVES": noSuchMaster,
	"SENTINELS": noSuchMaster, "CKQUORUM": noSuchMaster, "FAILOVER": noSuchMaster,
}

// TestSentinelGroup checks that a node answers for one group alone.
func TestSentinelGroup(t *testing.T) {
	t.Parallel()
	for setting, own := range map[string]string{"": "mymaster", "jobs": "jobs", "default ": "default"} {
		f := start(t, Options{})
		w := dial(t, f.redis)
		w.sendWords("CONFIG", "SET", "sentinel-name", setting)
		w.expect("+OK\r\n")
		for _, group := range []string{"mymaster", "jobs", "default", "JOBS", "cache", `""`} {
			for subcommand, unknown := range ofUnknownGroup {
				line := fmt.Sprintf("SENTINEL %s %s", subcommand, group)
				if group != own {
					w.ask(line, unknown)
				} else if v := w.value(line); v.Kind == resp.NullArray || strings.Contains(v.Str, "No such") || subcommand == "RESET" && v.Int != 1 {
					t.Errorf("%s: %+v", line, v)
				}
			}
		}
		if masters := w.value("SENTINEL MASTERS").Elems; len(masters) != 1 || masters[0].Elems[1].Str != own {
			t.Errorf("the groups of %s: %+v", own, masters)
		}
		w.value("SUBSCRIBE +switch-master")
		f.SwitchMaster(Member{Redis: "a:1"}, Member{Redis: "b:2"})
		if got := w.next().Elems[2].Str; got != own+" a 1 b 2" {
			t.Errorf("%s announces %q", own, got)
		}
		w.ask("PING", "*2\r\n$4\r\npong\r\n$0\r\n\r\n")
	}
}

// A node that has just started has the default name until it has applied the log.
func TestSentinelGroupBeforeCatchingUp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := startInMemory(t, Options{})
		behind := make(chan struct{})
		f.node.set(func() { f.node.behind = behind })
		w := f.dial(f.redis)
		w.send("SENTINEL GET-MASTER-ADDR-BY-NAME mymaster\r\n")
		synctest.Wait()
		f.write("SETTINGS|SET", "sentinel-name", "jobs")
		close(behind)
		w.expect("*-1\r\n")
	})
}

func TestOtherGroupIsLogged(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		f := startInMemory(t, Options{Log: slog.New(slog.NewTextHandler(&log, nil))})
		w := f.dial(f.redis)
		logged := func(text string, want int) {
			t.Helper()
			synctest.Wait()
			if got := strings.Count(log.String(), text); got != want {
				t.Errorf("%s is logged %d times, want %d:\n%s", text, got, want, &log)
			}
		}
		for _, group := range []string{"cache", "mymaster", "cache", `"a\n\x1b[2J"`} {
			w.value("SENTINEL MASTER " + group)
		}
		logged("group=cache name=mymaster", 1)
		logged(`group="a\n\x1b[2J"`, 1)
		logged("CONFIG SET sentinel-name", 2)
		for i := range 100 {
			w.value(fmt.Sprint("SENTINEL MASTER group", i))
		}
		logged("CONFIG SET sentinel-name", 16)
		time.Sleep(time.Hour)
		f.dial(f.redis).value("SENTINEL MASTER cache")
		logged("group=cache", 2)
	})
}
