package doctor

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/node/server"
)

// Examine checks the cluster as a whole, and then each of its nodes.
func Examine(ctx context.Context, c *admin.Client) ([]Finding, error) {
	s, ofNodes, err := admin.EachMember(ctx, c, checkNode)
	if err != nil {
		return nil, err
	}
	return append(checkCluster(s), slices.Concat(ofNodes...)...), nil
}

// checkCluster checks the membership, the versions, the cluster level, the replicas, the link to a primary, and what the node has diagnosed.
func checkCluster(s server.ClusterStatus) []Finding {
	var link []Finding
	if l := s.Node.Link; l != nil {
		link = []Finding{{"cluster", "link", OK, admin.DescribeLink(l), ""}}
		if err := admin.LinkProblem(l); err != nil {
			link[0].State, link[0].Advice = Wrong, err.Error()
		}
	}
	members := Finding{"cluster", "members", OK, fmt.Sprintf("%d, all answer", len(s.Members)), ""}
	if err := admin.NodeProblems(s); err != nil {
		members.State, members.Detail, members.Advice = Wrong, "need attention", strings.ReplaceAll(err.Error(), "\n", "; ")
	}
	if len(s.Members) == 0 { // the node has no cluster to check
		return []Finding{members}
	}
	versions := map[string]bool{}
	level, newest := s.Node.Level, s.Node.NewestLevel
	for _, m := range s.Members {
		if m.Alive {
			versions[m.Version] = true
			newest = min(newest, m.NewestLevel)
		}
	}
	version := Finding{"cluster", "versions", OK, s.Node.Version, ""}
	if len(versions) > 1 {
		version.State, version.Detail, version.Advice = Warning, fmt.Sprintf("%d different ones", len(versions)), "finish the upgrade; \"trivet status\" shows each node's version"
	}
	levels := Finding{"cluster", "level", OK, fmt.Sprint(level), ""}
	if newest > level {
		levels.State, levels.Detail = Warning, fmt.Sprintf("%d, all know %d", level, newest)
		levels.Advice = "the leader raises it within seconds once all members answer; if not, a node has --max-level"
	}
	return slices.Concat([]Finding{members, checkVoters(s.Members), version, levels, checkReplicas(s.Members, time.Now())}, link, checkProblems(s))
}

// checkProblems returns a finding for each problem that the node has diagnosed, and for the main checks that have none.
func checkProblems(s server.ClusterStatus) (found []Finding) {
	problems := slices.Clone(admin.Diagnose(s))
	if pause, paused := admin.Pause(s.Members); paused {
		problems = append(problems, pause)
	}
	for _, p := range problems {
		f := Finding{"cluster", p.Check, Warning, p.What, p.Advice}
		if p.Failure {
			f.State = Wrong
		}
		found = append(found, f)
	}
	pass := func(check, detail string) {
		if !slices.ContainsFunc(found, func(f Finding) bool { return f.Check == check }) {
			found = append(found, Finding{"cluster", check, OK, detail, ""})
		}
	}
	if s.Node.Link == nil {
		pass(server.CheckProducers, "no limit is reached")
	}
	if age := s.Node.Feed.ArchiveAge; age != nil {
		pass(server.CheckArchive, fmt.Sprintf("%v old", time.Duration(*age)*time.Second))
	}
	if at := s.Node.BackupTime; at > 0 {
		pass(server.CheckBackup, "last taken "+time.Unix(at, 0).UTC().Format(time.RFC3339))
	}
	return found
}

// checkVoters reports how many more voters can fail before the cluster loses its majority.
func checkVoters(members []server.Member) Finding {
	voters := 0
	var down []string
	for _, m := range members {
		if m.Voter {
			voters++
			if !m.Alive || m.Stranded {
				down = append(down, m.Name)
			}
		}
	}
	spare := (voters-1)/2 - len(down)
	f := Finding{"cluster", "voters", Warning, fmt.Sprintf("%d, %d down, ", voters, len(down)), ""}
	bringBack := "bring back " + strings.Join(down, ", ")
	behind := admin.CatchingUp(members)
	switch {
	case len(behind) > 0 && spare >= 0:
		f.Detail += fmt.Sprintf("%d catching up, %d more may fail", len(behind), max(0, spare-len(behind)))
		f.Advice = "wait for " + strings.Join(slices.Concat(behind, down), ", ") + " before you stop or restart another node; if the lag in \"trivet status\" does not fall, read the logs"
	case len(down) == 0 && voters < 3:
		f.Detail, f.Advice = fmt.Sprintf("%d, 0 may fail", voters), "the cluster cannot survive a failure; run three or more nodes"
	case len(down) == 0:
		f.State, f.Detail = OK, fmt.Sprintf("%d, %d may fail", voters, spare)
	case spare > 0:
		f.Detail, f.Advice = f.Detail+fmt.Sprintf("%d more may fail", spare), bringBack
	case spare == 0:
		f.Detail, f.Advice = f.Detail+"no more may fail", bringBack+" before you stop or restart another node"
	default:
		f.State, f.Detail, f.Advice = Wrong, f.Detail+"no majority", bringBack+"; the cluster accepts no writes until a majority is up"
	}
	return f
}

// checkReplicas reports what the members have found by comparing their data.
func checkReplicas(members []server.Member, now time.Time) Finding {
	f := Finding{"cluster", "replicas", OK, "not compared yet", ""}
	var differ, replaced []string
	var agreed int64
	for _, m := range members {
		if m.Diverged || m.Disputed {
			differ = append(differ, m.Name)
		}
		if m.EvidenceTime > 0 {
			replaced = append(replaced, m.Name)
		}
		agreed = max(agreed, m.AuditTime)
	}
	switch {
	case len(differ) > 0:
		f.State, f.Detail, f.Advice = Wrong, "differ on "+strings.Join(differ, ", "), "\"trivet status\" says what to do"
	case len(replaced) > 0:
		f.State, f.Detail = Warning, "once differed on "+strings.Join(replaced, ", ")
		f.Advice = "the data was replaced; check that machine's memory and disk, report it, then delete evidence/ in its data directory"
	case len(members) == 1:
		f.Detail = "only one"
	case agreed > 0:
		f.Detail = fmt.Sprintf("agreed %v ago", max(0, now.Sub(time.Unix(agreed, 0))).Round(time.Second))
	}
	return f
}
