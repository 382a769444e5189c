package doctor

import (
	"context"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
)

// checkNode checks what only the node itself knows.
func checkNode(ctx context.Context, n admin.Member) []Finding {
	if !n.Alive {
		return nil // checkCluster reports it
	}
	found := []Finding{checkNetwork(ctx, n)}
	text, err := n.Metrics(ctx)
	var m metrics
	if err == nil {
		m, err = parseMetrics(text)
	}
	if err != nil {
		return append(found, Finding{n.Name, "metrics", Warning, "cannot be read",
			fmt.Sprintf("run trivet doctor where %s can be reached (--http of the node); its disk, clock, limits and certificates were not checked: %v", n.HTTP, err)})
	}
	for _, check := range metricChecks {
		f := check.run(m)
		f.Node, f.Check = n.Name, check.name
		if f.State != "" {
			found = append(found, f)
		}
	}
	return found
}

// checkNetwork asks the node which members it can reach.
func checkNetwork(ctx context.Context, n admin.Member) Finding {
	f := Finding{Node: n.Name, Check: "network", State: Wrong}
	s, err := n.Status(ctx)
	if err != nil {
		f.State, f.Detail = Warning, "unreachable from here"
		f.Advice = fmt.Sprintf("clients also need to reach %s: %v", n.Redis, err)
		return f
	}
	var lost []string
	for _, m := range s.Members {
		if !m.Alive {
			lost = append(lost, m.Name+" at "+m.Peer)
		}
	}
	if lost != nil {
		f.Detail = fmt.Sprintf("does not reach %d of %d", len(lost), len(s.Members))
		f.Advice = "check that they are running, and that no firewall or NetworkPolicy blocks them: " + strings.Join(lost, ", ")
		return f
	}
	f.State, f.Detail = OK, fmt.Sprintf("reaches all %d", len(s.Members))
	return f
}

// metricChecks read the metrics of one node. A check that does not apply returns the zero Finding.
// Keep the thresholds equal to those of the alerts in helm/trivet/files/alerts.yaml.
var metricChecks = []struct {
	name string
	run  func(m metrics) Finding
}{
	{"disk", checkDisk},
	{"log sync", func(m metrics) Finding {
		p99 := m.quantile("trivet_log_sync_seconds", 0.99)
		return verdict(p99 > 0.15, Warning, fmt.Sprintf("99 %% within %v", seconds(p99)),
			"each write waits for the disk: use a faster one, and keep other writers off it")
	}},
	{"clock", func(m metrics) Finding {
		skew := m.value("trivet_clock_skew_seconds")
		return verdict(math.Abs(skew) > 0.2, Wrong, fmt.Sprintf("%v from the others", seconds(skew)),
			"keys expire too early or too late: synchronize the machine's clock with NTP; check \"chronyc tracking\" or \"timedatectl\"")
	}},
	{"round trip", checkRoundTrip},
	{"processor", func(m metrics) Finding {
		pause := m.value("trivet_pause_seconds")
		return verdict(pause > 0.3, Warning, fmt.Sprintf("waits up to %v for a CPU", seconds(pause)),
			"elections become likely: give the node more CPU, or move other work away")
	}},
	{"memory", checkMemory},
	{"pinned memory", checkPinned},
	{"requests", func(m metrics) Finding {
		n := m.value("trivet_throttled_requests_total") + m.value("trivet_commands_ended_total")
		if n == 0 {
			return Finding{}
		}
		return Finding{State: Warning, Detail: fmt.Sprintf("%.0f refused or ended at a limit since the start", n),
			Advice: `if that number grows, a library's scheduler or cleanup may be stuck: "trivet run-now QUEUE --due" and "trivet delete" do that work in batches`}
	}},
	{"open files", func(m metrics) Finding {
		open, limit := m.value("process_open_fds"), m.value("process_max_fds")
		return verdict(open > 0.8*limit, Warning, fmt.Sprintf("%.0f of %.0f", open, limit),
			"raise the limit (ulimit -n, LimitNOFILE in the systemd unit), or lower --max-clients")
	}},
	{"certificates", checkCertificates},
	{"password", func(m metrics) Finding {
		if m.value("trivet_password_overridden") == 0 {
			return Finding{}
		}
		return Finding{State: Warning, Detail: "the configured one has no effect",
			Advice: "the default user's rules override it, and may let clients in without a password: see ACL GETUSER default; the node's log says what to do"}
	}},
	{"peer port", checkPeerPort},
	{"configured files", func(m metrics) Finding {
		faulty := m.value("trivet_file_faulty") > 0
		return verdict(faulty, Wrong, map[bool]string{false: "can all be read", true: "some cannot be used"}[faulty],
			"a file named in the configuration cannot be loaded: the node's log says which, and why")
	}},
	{"snapshots", func(m metrics) Finding {
		failed := 0.0
		for _, one := range m["trivet_snapshots_total"].GetMetric() {
			if one.GetLabel()[0].GetValue() == "failed" {
				failed = one.GetCounter().GetValue()
			}
		}
		return verdict(failed > 0, Warning, fmt.Sprintf("%.0f failed since the start", failed),
			"the log grows until one succeeds: the node's log says why it failed")
	}},
}

func checkDisk(m metrics) Finding {
	free, size := m.value("trivet_disk_free_bytes"), m.value("trivet_disk_bytes")
	detail := fmt.Sprintf("%s free, %.0f %%", display.Bytes(free), 100*free/size)
	left := m.value("trivet_disk_time_to_full_seconds")
	filling := left > 0 && !math.IsInf(left, 1)
	if filling {
		detail += ", full in " + display.Estimate(left)
	}
	const advice = "drain queues, free some space or enlarge the disk: a node with a full disk cannot store writes"
	if m.value("trivet_disk_full") > 0 || m.value("trivet_writes_refused") > 0 {
		return Finding{State: Wrong, Detail: detail, Advice: advice}
	}
	return verdict(free < 0.15*size || filling && left < 4*3600, Warning, detail, advice)
}

// checkPeerPort reports a peer port that lets anybody around the password or the peer secret.
func checkPeerPort(m metrics) Finding {
	switch {
	case m.value("trivet_peer_port_open") > 0:
		return Finding{State: Warning, Detail: "open to local processes",
			Advice: "they can read and write all data without the password: start all nodes, and give them the same password or a peer secret; the node's log says what it waits for"}
	case m.value("trivet_peer_auth_mixed") > 0:
		return Finding{State: Warning, Detail: "needs no secret",
			Advice: "whoever reaches it can read and write all data: give all nodes a peer secret, then restart them with --peer-auth required"}
	}
	return Finding{}
}

// checkRoundTrip checks how long a leader's heartbeats take.
func checkRoundTrip(m metrics) Finding {
	slowest := 0.0
	for _, one := range m["trivet_raft_replication_heartbeat_seconds"].GetMetric() {
		if s := one.GetSummary(); s.GetSampleCount() > 0 {
			slowest = max(slowest, s.GetSampleSum()/float64(s.GetSampleCount()))
		}
	}
	if slowest == 0 || m.value("trivet_is_leader") == 0 {
		return Finding{}
	}
	return verdict(slowest > m.value("trivet_heartbeat_timeout_seconds")/5, Warning, fmt.Sprintf("%v to the slowest member", seconds(slowest)),
		"writes take as long, and elections become likely: use a faster network, or a longer --heartbeat-timeout on all nodes")
}

func checkMemory(m metrics) Finding {
	data, limit := m.value("trivet_data_bytes"), m.value("trivet_max_memory_bytes")
	detail := fmt.Sprintf("%s resident, %s cold", display.Bytes(m.value("trivet_data_resident_bytes")), display.Bytes(m.value("trivet_data_cold_bytes")))
	if limit == 0 {
		return Finding{State: OK, Detail: detail}
	}
	return verdict(data > 0.9*limit, Warning, fmt.Sprintf("%s, %.0f %% of max-memory", detail, 100*data/limit),
		"commands that add data will fail: check which queues are growing, or raise --max-memory")
}

// checkPinned checks the data that cannot move to disk.
func checkPinned(m metrics) Finding {
	pinned, limit := m.value("trivet_data_pinned_bytes"), m.value("trivet_data_pinned_limit_bytes")
	if limit == 0 {
		return Finding{}
	}
	bad := Warning
	if pinned > limit {
		bad = Wrong
	}
	return verdict(pinned > 0.8*limit, bad, fmt.Sprintf("%s of %s", display.Bytes(pinned), display.Bytes(limit)),
		"large sorted sets and other pinned data stay in memory, and at the limit commands that add data fail: drain queues, delete finished jobs, or give every node more memory")
}

// checkCertificates checks the certificate that expires first.
func checkCertificates(m metrics) Finding {
	var first time.Time
	for _, one := range m["trivet_tls_certificate_expiry_timestamp_seconds"].GetMetric() {
		if end := time.Unix(int64(one.GetGauge().GetValue()), 0); first.IsZero() || end.Before(first) {
			first = end
		}
	}
	if first.IsZero() {
		return Finding{}
	}
	bad := Warning
	if time.Now().After(first) {
		bad = Wrong
	}
	return verdict(time.Until(first) < 7*24*time.Hour, bad, "the first ends "+first.UTC().Format(time.DateOnly),
		"renew it: the node reloads the files when they change")
}

// seconds converts s to a duration that is rounded for display.
func seconds(s float64) time.Duration {
	return time.Duration(s * float64(time.Second)).Round(100 * time.Microsecond)
}
