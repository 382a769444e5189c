package backlog

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/trivetdb/trivet/test/bench/report"
)

const (
	goalVolumeShare = 80 // percent
	// leastVolume is the smallest for which that goal holds. The log and the file system take 0.3 GiB of any volume.
	leastVolume = 2 * gib
	volumesTest = "TestFourFifths"
)

// measureVolumes restores new clusters into volumes that the backup nearly fills. The work is done by a test of the
// main module, which has the loop devices and the archiver.
func measureVolumes(ctx context.Context, e *Env) error {
	volume, nodes := max(e.BackupSize*100/goalVolumeShare, leastVolume), 3
	if e.SingleNode {
		nodes = 1
	}
	e.Say("running %s with volumes of %v", volumesTest, volume)
	cmd := exec.CommandContext(ctx, "go", "test", "-C", "../..", "-v", "-count=1", "-timeout=0", "-tags=servers,faults", "./test/archive",
		"-run", "^"+volumesTest+"$", "-args", "-volume", fmt.Sprint(int64(volume/mib)), "-nodes", fmt.Sprint(nodes))
	cmd.Env = append(os.Environ(), "TMPDIR="+e.Machine.Dir)
	out, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w\n%s", volumesTest, err, out)
	}
	cases, err := parseAttributes(out)
	for _, c := range cases {
		e.Goal(report.Goal{
			Name:  fmt.Sprintf("share of its volumes of %v that a backup may fill, and still restore: %s", volume, c.name),
			Bound: goalVolumeShare, AtLeast: true, Unit: "%", Measured: c.figures["percent"],
			Note: fmt.Sprintf("restored in %.0f s; %d voters after %.0f s more; drained at %s jobs/s",
				c.figures["restore-seconds"], nodes, c.figures["start-seconds"], report.Count(c.figures["jobs-per-second"])),
		})
	}
	return err
}

// A subtest has the figures that it has reported with testing.T.Attr.
type subtest struct {
	name    string
	figures map[string]float64
}

// parseAttributes reads the output of go test -v.
func parseAttributes(out []byte) (all []subtest, err error) {
	for line := range strings.Lines(string(out)) {
		rest, found := strings.CutPrefix(line, "=== ATTR  "+volumesTest+"/")
		if !found {
			continue
		}
		var name, key string
		var figure float64
		if _, err := fmt.Sscan(rest, &name, &key, &figure); err != nil {
			return nil, fmt.Errorf("read %q: %w", line, err)
		}
		if len(all) == 0 || all[len(all)-1].name != name {
			all = append(all, subtest{name, map[string]float64{}})
		}
		all[len(all)-1].figures[key] = figure
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%s has reported nothing:\n%s", volumesTest, out)
	}
	return all, nil
}
