package doctor

import (
	"fmt"
	"strings"
	"testing"
)

// TestMetricChecks runs every check on metrics that fail it.
func TestMetricChecks(t *testing.T) {
	m, err := parseMetrics(`# TYPE trivet_disk_free_bytes gauge
trivet_disk_free_bytes 5
# TYPE trivet_disk_bytes gauge
trivet_disk_bytes 100
# TYPE trivet_disk_full gauge
trivet_disk_full 1
# TYPE trivet_log_sync_seconds histogram
trivet_log_sync_seconds_bucket{le="0.1"} 90
trivet_log_sync_seconds_bucket{le="0.4"} 99
trivet_log_sync_seconds_bucket{le="+Inf"} 100
trivet_log_sync_seconds_sum 9
trivet_log_sync_seconds_count 100
# TYPE trivet_clock_skew_seconds gauge
trivet_clock_skew_seconds -0.3
# TYPE trivet_is_leader gauge
trivet_is_leader 1
# TYPE trivet_heartbeat_timeout_seconds gauge
trivet_heartbeat_timeout_seconds 0.3
# TYPE trivet_raft_replication_heartbeat_seconds summary
trivet_raft_replication_heartbeat_seconds_sum{peer_id="a"} 2
trivet_raft_replication_heartbeat_seconds_count{peer_id="a"} 1000
trivet_raft_replication_heartbeat_seconds_sum{peer_id="b"} 100
trivet_raft_replication_heartbeat_seconds_count{peer_id="b"} 1000
# TYPE trivet_pause_seconds gauge
trivet_pause_seconds 0.4
# TYPE trivet_data_bytes gauge
trivet_data_bytes 95
# TYPE trivet_data_resident_bytes gauge
trivet_data_resident_bytes 95
# TYPE trivet_max_memory_bytes gauge
trivet_max_memory_bytes 100
# TYPE trivet_data_pinned_bytes gauge
trivet_data_pinned_bytes 85
# TYPE trivet_data_pinned_limit_bytes gauge
trivet_data_pinned_limit_bytes 100
# TYPE trivet_throttled_requests_total counter
trivet_throttled_requests_total 3
# TYPE process_open_fds gauge
process_open_fds 90
# TYPE process_max_fds gauge
process_max_fds 100
# TYPE trivet_tls_certificate_expiry_timestamp_seconds gauge
trivet_tls_certificate_expiry_timestamp_seconds{certificate="client"} 1e+12
trivet_tls_certificate_expiry_timestamp_seconds{certificate="peer"} 1000
# TYPE trivet_password_overridden gauge
trivet_password_overridden 1
# TYPE trivet_peer_port_open gauge
trivet_peer_port_open 1
# TYPE trivet_file_faulty gauge
trivet_file_faulty{file="users"} 0
trivet_file_faulty{file="peer"} 1
# TYPE trivet_snapshots_total counter
trivet_snapshots_total{result="failed"} 2
trivet_snapshots_total{result="ok"} 7
`)
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]Finding{
		"disk": {State: Wrong, Detail: "5 B free, 5 %"}, "log sync": {State: Warning, Detail: "99 % within 400ms"},
		"clock": {State: Wrong, Detail: "-300ms from the others"}, "round trip": {State: Warning, Detail: "100ms to the slowest member"}, "processor": {State: Warning, Detail: "waits up to 400ms for a CPU"},
		"memory": {State: Warning, Detail: "95 B resident, 0 B cold, 95 % of max-memory"}, "open files": {State: Warning, Detail: "90 of 100"},
		"certificates": {State: Wrong, Detail: "the first ends 1970-01-01"}, "configured files": {State: Wrong, Detail: "some cannot be used"},
		"pinned memory": {State: Warning, Detail: "85 B of 100 B"},
		"requests":      {State: Warning, Detail: "3 refused or ended at a limit since the start"},
		"password":      {State: Warning, Detail: "the configured one has no effect"},
		"peer port":     {State: Warning, Detail: "open to local processes"},
		"snapshots":     {State: Warning, Detail: "2 failed since the start"},
	}
	for _, check := range metricChecks {
		got := check.run(m)
		if w := want[check.name]; got.State != w.State || got.Detail != w.Detail || got.Advice == "" {
			t.Errorf("%s: %+v", check.name, got)
		}
	}
}

// TestBacklogChecks accepts data that is larger than memory, and warns of a disk that will be full soon.
func TestBacklogChecks(t *testing.T) {
	const disk = "disk_bytes 100, disk_free_bytes 50, disk_time_to_full_seconds "
	for _, c := range []struct {
		check  func(metrics) Finding
		gauges string
		want   Finding
	}{
		{checkDisk, disk + "+Inf", Finding{State: OK, Detail: "50 B free, 50 %"}},
		{checkDisk, disk + "259200", Finding{State: OK, Detail: "50 B free, 50 %, full in 3 days"}},
		{checkDisk, disk + "10800", Finding{State: Warning, Detail: "50 B free, 50 %, full in 3 h"}},
		{checkMemory, "data_bytes 900, data_resident_bytes 10, data_cold_bytes 890", Finding{State: OK, Detail: "10 B resident, 890 B cold"}},
		{checkPinned, "data_pinned_bytes 101, data_pinned_limit_bytes 100", Finding{State: Wrong, Detail: "101 B of 100 B"}},
		{checkPinned, "data_pinned_bytes 101, data_pinned_limit_bytes 0", Finding{}},
	} {
		text := ""
		for gauge := range strings.SplitSeq(c.gauges, ", ") {
			text += fmt.Sprintf("# TYPE trivet_%s gauge\ntrivet_%s\n", strings.Fields(gauge)[0], gauge)
		}
		m, err := parseMetrics(text)
		if got := c.check(m); err != nil || got.State != c.want.State || got.Detail != c.want.Detail {
			t.Errorf("%s: %+v, %v", c.gauges, got, err)
		}
	}
}
