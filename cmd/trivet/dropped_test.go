package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/test/cluster"
)

// A node on an older volume and one that lags outvote the only node with some jobs. An operator gets them back.
func TestOlderVolume(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, 3)
	keeper := c.Settled()
	older, lagging := c.Others(keeper)[0], c.Others(keeper)[1]
	lagging.Stop()
	older.Stop()
	volume := filepath.Join(t.TempDir(), "volume")
	if out, err := exec.Command("cp", "-a", older.Dir, volume).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	older.Start()
	conn := keeper.Client()
	defer conn.Close()
	c.Until("a quorum", cluster.Patience, func(ctx context.Context) bool { return conn.Set(ctx, "probe", 1, 0).Err() == nil })
	const jobs = 20
	for n := range jobs {
		if err := conn.RPush(t.Context(), "jobs", fmt.Sprint("job ", n)).Err(); err != nil {
			t.Fatal(err)
		}
	}
	term := func(n *cluster.Node) uint64 {
		s, err := n.Status(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return s.Node.Term
	}
	keepersTerm := term(keeper)
	keeper.Kill()
	older.Kill()
	older.Arg("--data", volume)
	older.Start()
	lagging.Start()
	other := lagging.Client()
	defer other.Close()
	for {
		c.Until("the others go on", cluster.Patience, func(ctx context.Context) bool { return other.Set(ctx, "probe", 2, 0).Err() == nil })
		if term(lagging) >= keepersTerm {
			break
		}
		// The keeper has seen more elections, and would win the next one. So the others have another.
		older.Kill()
		lagging.Kill()
		older.Start()
		lagging.Start()
	}

	keeper.Start()
	var kept []string
	c.Until("a backup", cluster.Patience, func(context.Context) bool {
		kept, _ = filepath.Glob(filepath.Join(keeper.Dir, "dropped-*.backup"))
		return len(kept) == 1
	})
	c.Settled()
	c.SameState()
	trivet := func(want int, args ...string) string {
		t.Helper()
		out, errs, status := cluster.Run(t, args...)
		if status != want {
			t.Fatalf("trivet %s exits with %d: %s%s", strings.Join(args, " "), status, out, errs)
		}
		return out + errs
	}
	contains(t, trivet(1, "status", "--addr", lagging.Redis), kept[0], "trivet dropped delete")
	if info, err := os.Stat(kept[0]); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the backup: %v, %v", info, err)
	}
	if whole, err := os.ReadFile(kept[0]); err != nil || trivet(0, "dropped", "export", kept[0]) != string(whole) {
		t.Errorf("the export differs from the file: %v", err)
	}
	trivet(0, "restore", kept[0], "--queue", "jobs", "--yes", "--addr", lagging.Redis)
	if got, err := other.LLen(t.Context(), "jobs").Result(); got != jobs {
		t.Errorf("%d jobs are back, %v", got, err)
	}
	contains(t, trivet(2, "dropped", "delete", filepath.Join(keeper.Dir, "raft.db")), "is not a backup of dropped writes")
	trivet(0, "dropped", "delete", kept[0])
	c.Until("status passes", cluster.Patience, func(context.Context) bool {
		_, _, status := cluster.Run(t, "status", "--addr", lagging.Redis)
		return status == 0
	})
}
