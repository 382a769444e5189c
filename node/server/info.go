package server

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/server/internal/counters"
	"github.com/trivetdb/trivet/node/server/pubsub"
	"github.com/trivetdb/trivet/node/server/stats"
	"github.com/trivetdb/trivet/resp"
)

// INFO is about the node that is asked, except for the counts of clients. Tools read it, so
// fields have Redis's names and units.
var infoCode = code{
	"INFO": info,
}

// A section is a part of INFO.
type section struct {
	name  string
	extra bool // only if it is asked for, or everything is
	write func(*report)
}

var sections = []section{
	{"server", false, infoServer},
	{"clients", false, infoClients},
	{"memory", false, infoMemory},
	{"persistence", false, infoPersistence},
	{"stats", false, infoStats},
	{"replication", false, infoReplication},
	{"cpu", false, infoCPU},
	{"modules", false, func(*report) {}},
	{"commandstats", true, infoCommandStats},
	{"errorstats", false, infoErrorStats},
	{"latencystats", true, infoLatencyStats},
	{"cluster", false, infoCluster},
	{"keyspace", false, infoKeyspace},
	{"raft", false, infoRaft},
}

// A report is the reply to INFO in the making. It asks the node for its status once, so that
// all sections agree.
type report struct {
	*Server
	status Status
	leads  bool
	text   strings.Builder
}

// line adds a field.
func (r *report) line(name string, value any) { fmt.Fprintf(&r.text, "%s:%v\r\n", name, value) }

func info(s *session, args [][]byte) resp.Value {
	wanted := map[string]bool{}
	for _, arg := range args[1:] {
		wanted[strings.ToLower(string(arg))] = true
	}
	all := wanted["all"] || wanted["everything"]
	usual := len(args) == 1 || wanted["default"]
	r := &report{Server: s.srv, status: s.srv.opts.Backend.Status(), leads: s.srv.opts.Backend.Leads() || s.insists()}
	for _, sec := range sections {
		if !all && !wanted[sec.name] && (sec.extra || !usual) {
			continue
		}
		if r.text.Len() > 0 {
			r.text.WriteString("\r\n")
		}
		r.text.WriteString("# " + title(sec.name) + "\r\n")
		sec.write(r)
	}
	return resp.Text(r.text.String())
}

// insists reports whether the client's library looks for a primary by INFO, and gives up if
// none of its addresses is one. If nodes forward, any node will do, so this one says that
// it leads.
func (s *session) insists() bool {
	return !s.srv.opts.Redirect && strings.HasPrefix(s.who.libName, "Glide")
}

// title returns a section's heading.
func title(name string) string {
	if name == "cpu" {
		return "CPU"
	}
	return strings.ToUpper(name[:1]) + name[1:]
}

// infoStats and the sections after it also write fields of Redis that mean nothing here, as
// 0: tools look for them.
func infoStats(r *report) {
	r.line("total_connections_received", r.counts.Accepted.Load())
	r.line("total_commands_processed", r.counts.Commands.Load())
	commands, in, out := r.rates.PerSecond()
	r.line("instantaneous_ops_per_sec", int64(commands))
	r.line("instantaneous_input_kbps", fmt.Sprintf("%.2f", in/1024))
	r.line("instantaneous_output_kbps", fmt.Sprintf("%.2f", out/1024))
	r.line("total_net_input_bytes", r.counts.In.Load())
	r.line("total_net_output_bytes", r.counts.Out.Load())
	r.line("rejected_connections", r.counts.Rejected.Load())
	r.line("expired_subkeys", r.status.ExpiredFields)
	r.line("expired_keys", r.status.ExpiredKeys)
	r.line("returned_elements", r.pops.Returned())
	r.line("evicted_keys", 0)
	r.line("evicted_clients", r.counts.Ended[counters.EndedByMemory].Load())
	r.line("client_output_buffer_limit_disconnections", r.counts.Ended[counters.EndedByReplies].Load()+r.counts.Silent.Load())
	r.line("keyspace_hits", r.counts.Hits.Load())
	r.line("keyspace_misses", r.counts.Misses.Load())
	r.line("pubsub_channels", r.hub.Names(pubsub.Channel))
	r.line("pubsub_patterns", r.hub.Names(pubsub.Pattern))
	r.line("pubsubshard_channels", r.hub.Names(pubsub.ShardChannel))
	r.line("latest_fork_usec", 0)
	r.line("total_forks", 0)
	r.line("migrate_cached_sockets", 0)
	r.line("slave_expires_tracked_keys", 0)
	for _, name := range []string{"hits", "misses", "key_hits", "key_misses"} {
		r.line("active_defrag_"+name, 0)
	}
	r.line("total_active_defrag_time", 0)
	r.line("current_active_defrag_time", 0)
	keys, items, prefixes := r.tracked.Sizes()
	r.line("tracking_total_keys", keys)
	r.line("tracking_total_items", items)
	r.line("tracking_total_prefixes", prefixes)
	r.line("unexpected_error_replies", 0)
	r.line("total_error_replies", r.counts.Errors.Load())
	r.line("total_reads_processed", r.counts.Reads.Load())
	r.line("total_writes_processed", r.counts.Writes.Load())
	infoPipelines(r)
	infoSlow(r)
	for _, f := range []struct {
		name string
		why  acl.Reason
	}{{"auth", acl.DeniedAuth}, {"cmd", acl.DeniedCommand}, {"key", acl.DeniedKey}, {"channel", acl.DeniedChannel}} {
		r.line("acl_access_denied_"+f.name, r.aclLog.Count(f.why))
	}
	r.line("acl_access_denied_tls_cert", 0) // certificates name no users
}

func infoPipelines(r *report) {
	commands, count := r.counts.Pipelines.Commands.Load(), r.counts.Pipelines.Count.Load()
	r.line("avg_pipeline_length_sum", commands)
	r.line("avg_pipeline_length_cnt", count)
	r.line("avg_pipeline_length", fmt.Sprintf("%.2f", float64(commands)/float64(max(count, 1))))
}

func infoSlow(r *report) {
	var all counters.Slow
	for _, row := range r.table.all {
		all = all.Plus(row.stats.Slow())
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

func infoCPU(r *report) {
	for _, who := range []struct {
		suffix   string
		children bool
	}{{"", false}, {"_children", true}} {
		system, user := stats.CPUTime(who.children)
		r.line("used_cpu_sys"+who.suffix, fmt.Sprintf("%.6f", system.Seconds()))
		r.line("used_cpu_user"+who.suffix, fmt.Sprintf("%.6f", user.Seconds()))
	}
}

func infoCommandStats(r *report) {
	for _, row := range r.table.all {
		st := &row.stats
		calls, usec := st.Calls.Load(), st.Usec.Load()
		rejected, failed := st.Rejected.Load(), st.Failed.Load()
		if calls+rejected == 0 {
			continue
		}
		text := fmt.Sprintf("calls=%d,usec=%d,usec_per_call=%.2f,rejected_calls=%d,failed_calls=%d",
			calls, usec, float64(usec)/float64(max(calls, 1)), rejected, failed)
		if slow := st.Slow(); slow.Count > 0 {
			text += fmt.Sprintf(",slowlog_count=%d,slowlog_time_ms_sum=%s,slowlog_time_ms_max=%s", slow.Count, inMilliseconds(slow.Sum), inMilliseconds(slow.Max))
		}
		r.line("cmdstat_"+row.full, text)
	}
}

func infoLatencyStats(r *report) {
	for _, row := range r.table.all {
		if h := row.stats.Times.Load(); h != nil && row.Flags&spec.ClassicOnly == 0 {
			r.line("latency_percentiles_usec_"+row.full, h.Percentiles())
		}
	}
}

func infoErrorStats(r *report) {
	counts := r.counts.Codes.Counts()
	for _, code := range slices.Sorted(maps.Keys(counts)) {
		r.line("errorstat_"+code, fmt.Sprintf("count=%d", counts[code]))
	}
}

// infoCluster says 1 if followers answer MOVED, which only clients of Redis Cluster
// understand.
func infoCluster(r *report) { r.line("cluster_enabled", truth(r.opts.Redirect)) }

func infoKeyspace(r *report) {
	for _, db := range slices.Sorted(maps.Keys(r.status.Keys)) {
		n := r.status.Keys[db]
		r.line(fmt.Sprintf("db%d", db), fmt.Sprintf("keys=%d,expires=%d,avg_ttl=0,subexpiry=%d", n[0], n[1], r.status.ExpiringHashes[db]))
	}
}

func infoRaft(r *report) {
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
		for i, m := range r.opts.Backend.Replicas() {
			r.line(fmt.Sprintf("member%d", i), fmt.Sprintf("name=%s,version=%s,level=%d,newest_level=%d", m.Name, m.Version, m.Level, m.NewestLevel))
		}
	}
}
