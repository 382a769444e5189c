package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/node/server"
)

func statusCommand() *cobra.Command {
	c, f := &admin.Client{}, &display.Format{}
	asJSON, storage, usage, safeToStop := false, false, false, false
	cmd := &cobra.Command{
		Use: "status", Short: "Show the cluster's nodes and any problems", Args: noArgs,
		Long: `Show the cluster's nodes. If there is a problem, print how to fix it and exit
with status 1. That includes refused producers and an archive that is behind.

Before you stop or restart a node, wait until --safe-to-stop exits with 0. It
fails only for problems of the members, and with fewer than three voters. So a
full cluster can still be upgraded.

LAG is the number of log entries that a node is behind. LEVEL is the cluster
level, which determines the features that are enabled. NEWEST is the highest
level that the node supports. The leader raises the cluster level once every
member supports a higher one.

With --storage, RESIDENT is the data in the node's memory, and COLD is the data
that it keeps only on disk. PINNED is the part that cannot leave memory, such as
large sorted sets; at LIMIT, commands that add data fail. FULL IN estimates when
the disk will be full, if it is filling.

With --usage, each database that is in use has a row. SIZE is what its QUOTA
limits, and EVICTED counts the keys that its POLICY has deleted since the node
started.`,
		Example: `  trivet status --addr 10.0.0.1:6379,10.0.0.2:6379
  trivet status -o json | jq .node.data_bytes`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if asJSON && !cmd.Flags().Changed("format") {
				f.Encoding = display.AsJSON
			}
			s, text, err := c.Status(cmd.Context())
			if err != nil {
				return err
			}
			table := membersTable(s.Members)
			switch {
			case usage:
				table = usageTable(s.Node.Databases)
			case storage:
				table = storageTable(s.Members)
			}
			err = f.Print(cmd.OutOrStdout(), json.RawMessage(text), table)
			if !usage {
				noteUsage(cmd.ErrOrStderr(), s.Node.Databases)
			}
			notePauses(cmd.ErrOrStderr(), s.Members)
			noteBusy(cmd.ErrOrStderr(), s.Members)
			noteReplication(cmd.ErrOrStderr(), &s.Node)
			if !safeToStop {
				return errors.Join(err, admin.Problems(s), catchingUp(s.Members))
			}
			if others := admin.OtherProblems(s); others != nil {
				fmt.Fprintln(cmd.ErrOrStderr(), display.EscapeLines(others.Error()))
			}
			return errors.Join(err, admin.NodeProblems(s), catchingUp(s.Members), tooFewVoters(s.Members))
		},
	}
	addConnectionFlags(cmd, c)
	addFormatFlag(cmd, f)
	addWideFlag(cmd, f)
	cmd.Flags().BoolVar(&safeToStop, "safe-to-stop", false, "exit with 1 only if a member is down or behind, or the cluster cannot spare a node for another reason (default false)")
	cmd.Flags().BoolVar(&storage, "storage", false, "show each node's memory and disk instead (default false)")
	cmd.Flags().BoolVar(&usage, "usage", false, "show the keys, size and quota of each database instead (default false)")
	cmd.MarkFlagsMutuallyExclusive("storage", "usage")
	cmd.Flags().BoolVar(&asJSON, "json", false, "same as --format json (default false)")
	cmd.Flags().Lookup("json").Hidden = true
	return cmd
}

// catchingUp is an error so that a script does not go on to stop the next node.
func catchingUp(members []server.Member) error {
	if names := admin.CatchingUp(members); len(names) > 0 {
		return fmt.Errorf("catching up with the leader: %s; do not stop another node until then", strings.Join(names, ", "))
	}
	return nil
}

// tooFewVoters is an error if the majority needs every voter.
func tooFewVoters(members []server.Member) error {
	voters := 0
	for _, m := range members {
		if m.Voter {
			voters++
		}
	}
	if voters == 1 || voters == 2 {
		return errors.New("there are fewer than three voters, so stopping one stops the cluster: add nodes first, unless clients can wait")
	}
	return nil
}

// notePauses names the members whose clients wait. Somebody has asked for that, so it is not a problem.
func notePauses(out io.Writer, members []server.Member) {
	if pause, paused := admin.Pause(members); paused {
		fmt.Fprintf(out, "%s; %s\n", pause.What, pause.Advice)
	}
}

// noteBusy names the members that are in a long entry. That passes by itself, so it is not a problem.
func noteBusy(out io.Writer, members []server.Member) {
	for _, m := range members {
		if m.BusyMillis > 0 {
			fmt.Fprintf(out, "%s has been busy with one command for %d s; clients wait until it ends\n", m.Name, m.BusyMillis/1000)
		}
	}
}

// noteReplication describes the cluster's primary, and the external replicas of the node that answers.
func noteReplication(out io.Writer, node *server.Status) {
	if node.Link != nil {
		fmt.Fprintln(out, "read-only,", admin.DescribeLink(node.Link))
	}
	if age := node.Feed.ArchiveAge; age != nil {
		fmt.Fprintf(out, "the archive's newest recoverable moment is %v old\n", time.Duration(*age)*time.Second)
	}
	if gap := time.Unix(node.Feed.ArchiveGap, 0); time.Since(gap) < 24*time.Hour {
		fmt.Fprintln(out, "the archive has a gap before", gap.Format(time.RFC3339))
	}
	for _, r := range node.Feed.Replicas {
		state := fmt.Sprintf("%s behind", display.Bytes(float64(r.LagBytes)))
		if !r.Online {
			state = "in a full sync"
		}
		fmt.Fprintf(out, "%s is followed by %s, %s\n", node.Name, r.Addr, state)
	}
}

func membersTable(members []server.Member) display.Table {
	t := display.Table{
		Header:      []string{"NODE", "ROLE", "VOTER", "LAG", "VERSION", "LEVEL", "NEWEST", "TERM", "APPLIED", "REDIS", "CLASSIC", "HTTP"},
		WideColumns: 5,
	}
	for _, m := range members {
		if !m.Alive {
			t.Add(m.Name, "unreachable", display.YesNo(m.Voter), "-", "-", "-", "-", "-", "-", "-", "-", "-")
			continue
		}
		t.Add(m.Name, m.Role, display.YesNo(m.Voter), m.Lag, m.Version, m.Level, m.NewestLevel, m.Term, m.Applied, redisPorts(m), cmp.Or(m.Classic, "off"), m.HTTP)
	}
	return t
}

// redisPorts shows a member's Redis address, followed by the one with TLS if it has two.
func redisPorts(m server.Member) string {
	if m.RedisPlain == "" || m.RedisTLS == "" {
		return m.Redis
	}
	return m.RedisPlain + ",rediss://" + m.RedisTLS
}

// storageTable shows where each member keeps its data. A dash stands for a figure that does not
// apply, or that the member does not report.
func storageTable(members []server.Member) display.Table {
	size := func(n int64, known bool) string {
		if !known {
			return "-"
		}
		return display.Bytes(float64(n))
	}
	t := display.Table{Header: []string{"NODE", "RESIDENT", "COLD", "PINNED", "LIMIT", "DISK FREE", "FULL IN"}}
	for _, m := range members {
		full := "-"
		if m.SecondsToFull > 0 {
			full = display.Estimate(float64(m.SecondsToFull))
		}
		known := m.Alive && (m.Resident > 0 || m.PinnedLimit > 0)
		t.Add(m.Name, size(m.Resident, known), size(m.Cold, known), size(m.Pinned, known), size(m.PinnedLimit, m.PinnedLimit > 0),
			size(int64(m.DiskFree), m.Disk > 0), full)
	}
	return t
}
