package server

import (
	"fmt"
	"strings"
	"testing"
)

// TestInfoFields has clients wait, track and run scripts, and INFO tell of it.
func TestInfoFields(t *testing.T) {
	f := start(t, Options{})
	w := dial(t, f.redis)
	w.ask("SET a 1", "+OK\r\n")
	w.ask("EVAL 'return 1' 0", ":1\r\n")
	w.value("SCRIPT LOAD 'return 2'")
	w.value("FUNCTION LOAD \"#!lua name=l\\nredis.register_function('f', function() return 1 end)\"")
	w.value("CLIENT TRACKING ON OPTOUT")
	w.value("MGET a b")
	blocked := []*wire{dial(t, f.redis), dial(t, f.redis), dial(t, f.redis)}
	w.value("XGROUP CREATE s g $ MKSTREAM")
	blocked[0].send("BLPOP q r 100\r\n")
	blocked[1].send("BLPOP q 0\r\n")
	blocked[2].send("XREADGROUP GROUP g c BLOCK 0 STREAMS s >\r\n")
	eventually(t, "three clients that wait", func() bool { return f.counts.Blocked.Load() == 3 })
	got := infoFields(t, w, "INFO everything")
	for name, want := range map[string]string{
		"total_blocking_keys": "3", "total_blocking_keys_on_nokey": "1", "clients_in_timeout_table": "1",
		"number_of_cached_scripts": "2", "number_of_functions": "1", "number_of_libraries": "1",
		"tracking_total_keys": "2", "tracking_total_items": "2", "tracking_total_prefixes": "0",
		"lazyfree_pending_objects": "0", "redis_mode": "standalone", "cluster_connections": "0",
		"rdb_current_bgsave_time_sec": "-1", "second_repl_offset": "-1",
	} {
		if got[name] != want {
			t.Errorf("INFO says %s:%s, want %s", name, got[name], want)
		}
	}
	for _, name := range []string{"used_memory_scripts", "used_memory_startup", "allocator_active", "total_reads_processed", "redis_build_id", "redis_git_sha1", "listener0", "executable"} {
		if got[name] == "" || got[name] == "0" {
			t.Errorf("INFO says %s:%q", name, got[name])
		}
	}
}

// TestChanges has writes that change nothing, and others.
func TestChanges(t *testing.T) {
	f := start(t, Options{})
	w := dial(t, f.redis)
	w.send("SET a 1\r\nSADD s x\r\nHSET h f v\r\nZADD z 1 a\r\nRPUSH l a b\r\n") // 5
	for range 5 {
		w.next()
	}
	for _, line := range []string{
		"DEL none", "SADD s x", "SREM s y", "HDEL h g", "SETNX a 2", "EXPIRE none 1", "LPOP none", "ZREM z b", "GETDEL none", "PERSIST a", "PUBLISH c m",
		"EVAL \"return redis.call('GET', 'a')\" 0",
	} {
		w.value(line)
	}
	if got := infoFields(t, w, "INFO persistence")["rdb_changes_since_last_save"]; got != "5" {
		t.Errorf("%s changes, want 5", got)
	}
	w.value("MSET a 2 b 3")                                                   // 2
	w.value("DEL a b none")                                                   // 2
	w.value("SET e 1 EX 100")                                                 // 1
	w.value("EVAL \"redis.call('SET', 'a', '1'); redis.call('DEL', 'a')\" 0") // 2
	if got := infoFields(t, w, "INFO persistence")["rdb_changes_since_last_save"]; got != "12" {
		t.Errorf("%s changes, want 12", got)
	}
}

// TestMode has a node that redirects look like one of Redis Cluster in all answers, and another like none.
func TestMode(t *testing.T) {
	for _, c := range []struct {
		redirect      bool
		enabled, mode string
	}{{true, "1", "cluster"}, {false, "0", "standalone"}} {
		w := dial(t, start(t, Options{Redirect: c.redirect}).redis)
		got := infoFields(t, w, "INFO server cluster")
		hello := w.value("HELLO")
		if got["cluster_enabled"] != c.enabled || got["redis_mode"] != c.mode || hello.Elems[9].Str != c.mode {
			t.Errorf("redirect %v: %s, %s, %v", c.redirect, got["cluster_enabled"], got["redis_mode"], hello)
		}
	}
}

// TestScriptStats has scripts of reads and of writes call commands, which count as calls.
func TestScriptStats(t *testing.T) {
	f := start(t, Options{})
	w := dial(t, f.redis)
	w.value("EVAL \"redis.call('SET', 'a', '1'); redis.pcall('LPUSH', 'a', 'x'); redis.pcall('GET'); return redis.call('GET', 'a')\" 0")
	w.value("EVAL \"return redis.call('LPUSH', 'a', 'x')\" 0")
	w.value("EVAL_RO \"return redis.call('GET', 'a')\" 0")
	got := infoFields(t, w, "INFO everything")
	for name, want := range map[string]string{
		"cmdstat_set":         "calls=1,usec=0,usec_per_call=0.00,rejected_calls=0,failed_calls=0",
		"cmdstat_lpush":       "calls=2,usec=0,usec_per_call=0.00,rejected_calls=0,failed_calls=2",
		"cmdstat_get":         "calls=2,usec=0,usec_per_call=0.00,rejected_calls=1,failed_calls=0",
		"errorstat_WRONGTYPE": "count=2", "errorstat_ERR": "count=1", "total_error_replies": "3",
	} {
		if got[name] != want {
			t.Errorf("INFO says %s:%s, want %s", name, got[name], want)
		}
	}
}

// TestOwnMessages has a client of RESP3 publish to itself: the message comes behind the reply.
func TestOwnMessages(t *testing.T) {
	f := start(t, Options{})
	w := dial(t, f.redis)
	w.value("HELLO 3")
	w.value("SUBSCRIBE c")
	message := func(text string) string { return ">3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$1\r\n" + text + "\r\n" }
	w.ask("PUBLISH c 1", ":1\r\n"+message("1"))
	w.ask("MULTI", "+OK\r\n")
	w.send("PING\r\nPUBLISH c 2\r\nPUBLISH c 3\r\nPING\r\n")
	w.expect("+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n")
	w.ask("EXEC", "*4\r\n+PONG\r\n:1\r\n:1\r\n+PONG\r\n"+message("2")+message("3"))
	w.ask("EVAL \"redis.call('PUBLISH', 'c', '4') return 'done'\" 0", "$4\r\ndone\r\n"+message("4"))
	other := dial(t, f.redis)
	other.ask("PUBLISH c 5", ":1\r\n")
	w.expect(message("5"))
}

func TestSlotStats(t *testing.T) {
	w := dial(t, start(t, Options{}).redis)
	w.value("MSET {a}1 1 {a}2 2 b 3") // slots 15495 and 3300
	stat := func(slot, keys string) string {
		return "*2\r\n:" + slot + "\r\n*2\r\n$9\r\nkey-count\r\n:" + keys + "\r\n"
	}
	w.ask("CLUSTER SLOT-STATS SLOTSRANGE 15494 15495", "*2\r\n"+stat("15494", "0")+stat("15495", "2"))
	w.ask("CLUSTER SLOT-STATS ORDERBY key-count LIMIT 3", "*3\r\n"+stat("15495", "2")+stat("3300", "1")+stat("0", "0"))
	w.ask("CLUSTER SLOT-STATS ORDERBY key-count ASC LIMIT 1", "*1\r\n"+stat("0", "0"))
	for line, want := range map[string]string{
		"SLOTSRANGE 2 1":             "ERR Start slot number 2 is greater than end slot number 1",
		"SLOTSRANGE 0 16384":         "ERR Invalid or out of range slot",
		"ORDERBY cpu-usec":           "ERR Unrecognized sort metric for ORDERBY.",
		"ORDERBY key-count LIMIT 0":  "ERR Limit has to lie in between 1 and 16384 (maximum number of slots).",
		"ORDERBY key-count ASC DESC": "ERR Multiple filters of the same type are disallowed.",
		"ORDERBY key-count nonsense": "ERR syntax error",
		"nonsense 1":                 "ERR unknown subcommand or wrong number of arguments for 'SLOT-STATS'. Try CLUSTER HELP.",
	} {
		w.ask("CLUSTER SLOT-STATS "+line, "-"+want+"\r\n")
	}
}

// TestInfoStorage shows where the data is, and does not take cold data for a part of the heap.
func TestInfoStorage(t *testing.T) {
	t.Parallel()
	f := start(t, Options{})
	w := dial(t, f.redis)
	if got := infoFields(t, w, "INFO persistence")["disk_seconds_to_full"]; got != "-1" {
		t.Errorf("a disk that is not filling is full in %s s", got)
	}
	f.node.set(func() {
		f.node.usage = Usage{Resident: 2048, Cold: 3 << 30, Pinned: 1000, PinnedLimit: 4000, SecondsToFull: 90}
	})
	got := infoFields(t, w, "INFO")
	for name, want := range map[string]string{
		"data_resident": "2048", "data_cold_human": "3.00G", "data_pinned": "1000", "data_pinned_limit": "4000", "disk_seconds_to_full": "90",
	} {
		if got[name] != want {
			t.Errorf("%s is %q, want %s", name, got[name], want)
		}
	}
	var used, overhead int
	fmt.Sscan(got["used_memory"]+" "+got["used_memory_overhead"], &used, &overhead)
	if used-overhead != 2048 {
		t.Errorf("%d of %d bytes are overhead", overhead, used)
	}
}

func TestActivityInInfo(t *testing.T) {
	f := start(t, Options{})
	w, watcher, subscriber := dial(t, f.redis), dial(t, f.redis), dial(t, f.redis)
	subscriber.value("SUBSCRIBE c")
	watcher.ask("WATCH a b", "+OK\r\n")
	w.ask("WATCH b c d", "+OK\r\n")
	w.ask("CONFIG SET slowlog-log-slower-than 0", "+OK\r\n")
	w.ask("CONFIG RESETSTAT", "+OK\r\n")
	w.ask("PING", "+PONG\r\n")
	got := infoFields(t, w, "INFO everything")
	for name, want := range map[string]string{
		"pubsub_clients": "1", "watching_clients": "2", "total_watched_keys": "4", "slowlog_commands_count": "2",
		"avg_pipeline_length_sum": "2", "avg_pipeline_length": "1.00",
	} {
		if got[name] != want {
			t.Errorf("%s is %q, want %s", name, got[name], want)
		}
	}
	if !strings.Contains(got["cmdstat_ping"], ",slowlog_count=1,") {
		t.Errorf("cmdstat_ping is %s", got["cmdstat_ping"])
	}
	line := watcher.value("CLIENT INFO").Str
	for _, want := range []string{" watch=2 ", " tot-net-in=24 tot-net-out=5 tot-cmds=1 read-events=2 avg-pipeline-len-sum=1 "} {
		if !strings.Contains(line, want) {
			t.Errorf("no%sin %s", want, line)
		}
	}
	watcher.ask("UNWATCH", "+OK\r\n")
	if got := infoFields(t, w, "INFO clients"); got["watching_clients"] != "1" || got["total_watched_keys"] != "3" {
		t.Errorf("after UNWATCH: %v", got)
	}
}
