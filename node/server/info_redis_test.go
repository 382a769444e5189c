//go:build redis

package server

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// notInInfo are the fields of Redis that would say nothing true here: of its event loop, its allocator of
// memory for Lua, its forks' progress and its way to expire, and what nobody counts.
var notInInfo = strings.Fields(`
atomicvar_api gcc_version hz configured_hz lru_clock io_threads_active io_threaded_reads_processed io_threaded_writes_processed
used_memory_lua used_memory_lua_human used_memory_vm_eval used_memory_vm_functions used_memory_vm_total used_memory_vm_total_human
mem_replication_backlog mem_total_replication_buffers mem_cluster_links mem_aof_buffer
current_save_keys_processed current_save_keys_total rdb_last_load_keys_expired rdb_last_load_keys_loaded
total_net_repl_input_bytes total_net_repl_output_bytes instantaneous_input_repl_kbps instantaneous_output_repl_kbps
sync_full sync_partial_ok sync_partial_err repl_backlog_size
expired_stale_perc expired_time_cap_reached_count expire_cycle_cpu_milliseconds total_eviction_exceeded_time current_eviction_exceeded_time
dump_payload_sanitizations reply_buffer_shrinks reply_buffer_expands used_cpu_sys_main_thread used_cpu_user_main_thread
allocator_muzzy mem_clients_normal_shared mem_clients_normal_unshared mem_overhead_db_hashtable_rehashing mem_replica_full_sync_buffer
mem_cluster_slot_migration_input_buffer mem_cluster_slot_migration_input_buffer_peak mem_cluster_slot_migration_output_buffer
eventloop_cycles eventloop_cycles_with_clients_processing eventloop_duration_cmd_sum eventloop_duration_sum total_client_processing_events
instantaneous_eventloop_cycles_per_sec instantaneous_eventloop_duration_usec
io_thread_0 io_threaded_total_prefetch_batches io_threaded_total_prefetch_entries module
client_query_buffer_limit_disconnections evicted_scripts expired_keys_active expired_subkeys_active
`)

func TestInfoHasRedisFields(t *testing.T) {
	real, ours := realRedis(t), dial(t, start(t, Options{}).redis)
	ours.value("PING") // Redis has answered one at its start, and lists statistics for it
	want, got := infoFields(t, real, "INFO everything"), infoFields(t, ours, "INFO everything")
	for _, name := range slices.Sorted(maps.Keys(want)) {
		if _, there := got[name]; there == slices.Contains(notInInfo, name) {
			t.Errorf("%s: there is one: %v", name, there)
		}
	}
}

func TestClientInfoHasRedisFields(t *testing.T) {
	names := func(w *wire) string {
		return regexp.MustCompile(`=\S*`).ReplaceAllString(w.value("CLIENT INFO").Str, "")
	}
	want, got := names(realRedis(t)), names(dial(t, start(t, Options{}).redis))
	if strings.TrimSpace(want)+" takes-with takes-from node waits-for\n" != got {
		t.Errorf("got %s, in Redis %s", got, want)
	}
}

var calledAsRedis = strings.Split(strings.TrimSpace(`
eval "redis.call('set','a','1'); redis.pcall('lpush','a','x'); redis.pcall('nosuch'); redis.pcall('get'); return redis.call('get','a')" 0
eval "return redis.call('lpush','a','x')" 0
eval "return redis.pcall('lpush','a','x')" 0
eval "return redis.error_reply('MY bad')" 0
eval "return redis.call('nosuch')" 0
eval "return redis.call('subscribe','b')" 0
eval "error('x')" 0
eval "error({err='FOO x'})" 0
eval_ro "return redis.call('get','a')" 0
eval_ro "return redis.call('set','a','2')" 0
`), "\n")

// TestScriptStatsAgreeWithRedis compares how calls by scripts are counted.
func TestScriptStatsAgreeWithRedis(t *testing.T) {
	real, ours := realRedis(t), dial(t, start(t, Options{}).redis)
	took := regexp.MustCompile(`usec=\d+,usec_per_call=[\d.]+|,slowlog_count=.*`)
	counts := func(w *wire) map[string]string {
		w.value("CONFIG RESETSTAT")
		for _, line := range calledAsRedis {
			w.value(line)
		}
		all := infoFields(t, w, "INFO everything")
		maps.DeleteFunc(all, func(name, _ string) bool {
			return !strings.HasPrefix(name, "cmdstat_") && !strings.HasPrefix(name, "errorstat_") && name != "total_error_replies" && name != "total_commands_processed"
		})
		for name, value := range all {
			all[name] = took.ReplaceAllString(value, "")
		}
		return all
	}
	if want, got := counts(real), counts(ours); !maps.Equal(want, got) {
		t.Errorf("got %v, in Redis %v", got, want)
	}
}

// TestPauseAgreesWithRedis checks what pausedAsRedis says of Redis.
func TestPauseAgreesWithRedis(t *testing.T) {
	real := realRedis(t)
	real.value("FUNCTION LOAD \"#!lua name=l\\nredis.register_function{function_name='r', callback=function() return 1 end, flags={'no-writes'}} redis.register_function('w', function() return 1 end)\"")
	sha := real.value("SCRIPT LOAD \"#!lua flags=no-writes\\nreturn 1\"").Str
	addr := real.RemoteAddr().String()
	for line := range strings.SplitSeq(pausedAsRedis, "\n") {
		line, held := strings.CutPrefix(strings.ReplaceAll(line, "$1", sha), "held: ")
		real.ask("CLIENT PAUSE 100000 WRITE", "+OK\r\n")
		other := dial(t, addr)
		other.send(line + "\r\n")
		if held {
			eventually(t, line+" to wait", func() bool { return infoFields(t, real, "INFO clients")["blocked_clients"] == "1" })
		} else {
			other.next()
		}
		real.ask("CLIENT UNPAUSE", "+OK\r\n")
		if held {
			other.next()
		}
	}
}
