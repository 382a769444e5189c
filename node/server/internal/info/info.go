package info

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/internal/stats"
	"github.com/trivetdb/trivet/node/server/internal/client"
	"github.com/trivetdb/trivet/node/server/internal/counters"
	"github.com/trivetdb/trivet/node/server/internal/pubsub"
	"github.com/trivetdb/trivet/resp"
)

// A section is a part of INFO.
type section struct {
	name  string
	extra bool // only if it is asked for, or everything is
	write func(*report)
}

var sections = []section{
	{"server", false, writeServer},
	{"clients", false, writeClients},
	{"memory", false, writeMemory},
	{"persistence", false, writePersistence},
	{"stats", false, writeStats},
	{"replication", false, writeReplication},
	{"cpu", false, writeCPU},
	{"modules", false, func(*report) {}},
	{"commandstats", true, writeCommandStats},
	{"errorstats", false, writeErrorStats},
	{"latencystats", true, writeLatencyStats},
	{"cluster", false, writeCluster},
	{"keyspace", false, writeKeyspace},
	{"databases", false, writeDatabases},
	{"raft", false, writeRaft},
}

// A report is the reply to INFO in the making. It asks the node for its status once, so that
// all sections agree.
type report struct {
	*Reporter
	ctx    context.Context
	status backend.Status
	asker  *client.Conn
	leads  bool
	text   []byte
}

// usualSize is room for the default sections, in bytes.
const usualSize = 6 << 10

// line adds a field.
func (r *report) line(name string, value any) {
	r.text = append(append(r.text, name...), ':')
	r.text = append(fmt.Append(r.text, value), "\r\n"...)
}

// Info answers INFO, and leaves out the databases that are not shown. With claimLead the node describes itself as the primary even if it follows.
func (s *Reporter) Info(ctx context.Context, args [][]byte, asker *client.Conn, shown acl.Databases, claimLead bool) resp.Value {
	wanted := map[string]bool{}
	for _, arg := range args[1:] {
		wanted[strings.ToLower(string(arg))] = true
	}
	all := wanted["all"] || wanted["everything"]
	usual := len(args) == 1 || wanted["default"]
	r := &report{Reporter: s, ctx: ctx, asker: asker, status: s.Backend.Status(), leads: s.Backend.Leads() || claimLead, text: make([]byte, 0, usualSize)}
	r.status.Databases = slices.DeleteFunc(r.status.Databases, func(d backend.Database) bool { return !shown.Has(d.DB) })
	for _, sec := range sections {
		if !all && !wanted[sec.name] && (sec.extra || !usual) {
			continue
		}
		if len(r.text) > 0 {
			r.text = append(r.text, "\r\n"...)
		}
		r.text = fmt.Appendf(r.text, "# %s\r\n", title(sec.name))
		sec.write(r)
	}
	return resp.Text(resp.Shared(r.text))
}

// title returns a section's heading.
func title(name string) string {
	if name == "cpu" {
		return "CPU"
	}
	return strings.ToUpper(name[:1]) + name[1:]
}

// writeStats and the sections after it also write fields of Redis that mean nothing here, as
// 0: tools look for them.
func writeStats(r *report) {
	r.line("total_connections_received", r.Counts.Accepted.Load())
	r.line("total_commands_processed", r.Counts.Commands.Load())
	commands, in, out := r.rates.PerSecond()
	r.line("instantaneous_ops_per_sec", int64(commands))
	r.line("instantaneous_input_kbps", fmt.Sprintf("%.2f", in/1024))
	r.line("instantaneous_output_kbps", fmt.Sprintf("%.2f", out/1024))
	r.line("total_net_input_bytes", r.Counts.In.Load())
	r.line("total_net_output_bytes", r.Counts.Out.Load())
	r.line("rejected_connections", r.Counts.Rejected.Load())
	r.line("expired_subkeys", r.Counts.ExpiredFields.Since(r.status.ExpiredFields))
	r.line("expired_keys", r.Counts.ExpiredKeys.Since(r.status.ExpiredKeys))
	r.line("returned_elements", r.Returned())
	r.line("dead_elements", r.Dead())
	r.line("pops_in_transit", r.status.PopsInTransit)
	r.line("evicted_keys", r.Counts.EvictedKeys.Since(r.status.EvictedKeys))
	r.line("evicted_clients", r.Counts.Ended[counters.EndedByMemory].Load())
	r.line("client_output_buffer_limit_disconnections", r.Counts.Ended[counters.EndedByReplies].Load()+r.Counts.Silent.Load())
	r.line("keyspace_hits", r.Counts.Hits.Load())
	r.line("keyspace_misses", r.Counts.Misses.Load())
	r.line("pubsub_channels", r.Hub.Names(pubsub.Channel))
	r.line("pubsub_patterns", r.Hub.Names(pubsub.Pattern))
	r.line("pubsubshard_channels", r.Hub.Names(pubsub.ShardChannel))
	r.line("latest_fork_usec", 0)
	r.line("total_forks", 0)
	r.line("migrate_cached_sockets", 0)
	r.line("slave_expires_tracked_keys", 0)
	for _, name := range []string{"hits", "misses", "key_hits", "key_misses"} {
		r.line("active_defrag_"+name, 0)
	}
	r.line("total_active_defrag_time", 0)
	r.line("current_active_defrag_time", 0)
	keys, items, prefixes := r.Tracked.Sizes()
	r.line("tracking_total_keys", keys)
	r.line("tracking_total_items", items)
	r.line("tracking_total_prefixes", prefixes)
	r.line("unexpected_error_replies", 0)
	r.line("total_error_replies", r.Counts.Errors.Load())
	r.line("total_reads_processed", r.Counts.Reads.Load())
	r.line("total_writes_processed", r.Counts.Writes.Load())
	writePipelines(r)
	writeSlow(r)
	for _, f := range []struct {
		name string
		why  acl.Reason
	}{{"auth", acl.DeniedAuth}, {"cmd", acl.DeniedCommand}, {"key", acl.DeniedKey}, {"channel", acl.DeniedChannel}} {
		r.line("acl_access_denied_"+f.name, r.ACLLog.Count(f.why))
	}
	r.line("acl_access_denied_tls_cert", 0) // certificates name no users
}

func writePipelines(r *report) {
	commands, count := r.Counts.Pipelines.Commands.Load(), r.Counts.Pipelines.Count.Load()
	r.line("avg_pipeline_length_sum", commands)
	r.line("avg_pipeline_length_cnt", count)
	r.line("avg_pipeline_length", fmt.Sprintf("%.2f", float64(commands)/float64(max(count, 1))))
}

func writeSlow(r *report) {
	var all counters.Slow
	for _, c := range r.Counts.ByCommand {
		all = all.Plus(c.Slow())
	}
	r.line("slowlog_commands_count", all.Count)
	r.line("slowlog_commands_time_ms_max", inMilliseconds(all.Max))
	r.line("slowlog_commands_time_ms_sum", inMilliseconds(all.Sum))
}

func inMilliseconds(d time.Duration) string { return fmt.Sprintf("%.2f", d.Seconds()*1000) }

func truth(b bool) int {
	if b {
		return 1
	}
	return 0
}

func writeCPU(r *report) {
	for _, suffix := range []string{"", "_children"} {
		system, user := stats.CPUTime(suffix != "")
		r.line("used_cpu_sys"+suffix, fmt.Sprintf("%.6f", system.Seconds()))
		r.line("used_cpu_user"+suffix, fmt.Sprintf("%.6f", user.Seconds()))
	}
}

func writeCommandStats(r *report) {
	for _, c := range r.Counts.ByCommand {
		calls, usec := c.Calls.Load(), c.Usec.Load()
		rejected, failed := c.Rejected.Load(), c.Failed.Load()
		if calls+rejected == 0 {
			continue
		}
		text := fmt.Sprintf("calls=%d,usec=%d,usec_per_call=%.2f,rejected_calls=%d,failed_calls=%d",
			calls, usec, float64(usec)/float64(max(calls, 1)), rejected, failed)
		if slow := c.Slow(); slow.Count > 0 {
			text += fmt.Sprintf(",slowlog_count=%d,slowlog_time_ms_sum=%s,slowlog_time_ms_max=%s", slow.Count, inMilliseconds(slow.Sum), inMilliseconds(slow.Max))
		}
		r.line("cmdstat_"+c.Name, text)
	}
}

func writeLatencyStats(r *report) {
	for _, c := range r.Counts.ByCommand {
		if h := c.Times.Load(); h != nil && !c.Classic {
			r.line("latency_percentiles_usec_"+c.Name, h.Percentiles())
		}
	}
}

func writeErrorStats(r *report) {
	counts := r.Counts.Codes.Counts()
	for _, code := range slices.Sorted(maps.Keys(counts)) {
		r.line("errorstat_"+code, fmt.Sprintf("count=%d", counts[code]))
	}
}

// writeCluster says 1 if followers answer MOVED, which only clients of Redis Cluster
// understand.
func writeCluster(r *report) { r.line("cluster_enabled", truth(r.Redirect)) }

func writeKeyspace(r *report) {
	for _, d := range r.status.Databases {
		if d.Keys > 0 {
			r.line(fmt.Sprintf("db%d", d.DB), fmt.Sprintf("keys=%d,expires=%d,avg_ttl=0,subexpiry=%d", d.Keys, d.Expiring, d.ExpiringHashes))
		}
	}
}

func writeDatabases(r *report) {
	for _, d := range r.status.Databases {
		r.line(fmt.Sprintf("database_%d", d.DB),
			fmt.Sprintf("keys=%d,bytes=%d,maxmemory=%d,policy=%s,evicted_keys=%d,full=%d,jobs_held=%d",
				d.Keys, d.Bytes, d.MaxBytes, d.Policy, d.EvictedKeys, truth(d.Full), truth(d.JobsHeld)))
	}
}

func writeRaft(r *report) {
	st := &r.status
	for _, f := range []struct {
		name  string
		value any
	}{
		{"node_id", st.ID}, {"node_name", st.Name}, {"cluster_id", st.Cluster}, {"raft_role", st.Role},
		{"voter", st.Voter}, {"removed", truth(st.Removed)}, {"leader_id", st.LeaderID}, {"term", st.Term},
		{"commit_index", st.CommitIndex}, {"applied_index", st.Applied}, {"last_index", st.LastIndex},
		{"first_index", st.FirstIndex}, {"snapshot_index", st.SnapshotAt}, {"log_bytes", st.LogBytes},
		{"last_contact_ms", st.LastContact}, {"busy_ms", st.BusyMillis}, {"peers", st.Peers},
		{"batches_proposed", st.Batches}, {"batches_resent", st.Resent},
		{"entries_applied", st.Entries}, {"leader_changes", st.LeaderChange},
		{"level", st.Level}, {"newest_level", st.NewestLevel},
		{"diverged", truth(st.Diverged)}, {"disputed", truth(st.Disputed)},
		{"audit_time", st.AuditTime}, {"evidence_time", st.EvidenceTime},
	} {
		r.line(f.name, f.value)
	}
	if r.leads {
		for i, m := range r.Backend.Replicas() {
			r.line(fmt.Sprintf("member%d", i), fmt.Sprintf("name=%s,version=%s,level=%d,newest_level=%d", m.Name, m.Version, m.Level, m.NewestLevel))
		}
	}
}
