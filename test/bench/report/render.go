package report

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/trivetdb/trivet/test/bench/load"
)

// ShortestRound is the least for which a published figure is measured. A shorter round misses snapshots and collections.
const ShortestRound = 5 * time.Second

// Render writes the method line and the throughput table of a results.json between their
// markers in docs/performance.md, and draws the plots. If repeats names the results of more
// runs, it also prints the goals of all runs side by side.
func Render(results, docs string, repeats ...string) error {
	r, err := Read(results)
	if err != nil {
		return err
	}
	if r.Seconds < ShortestRound.Seconds() {
		return fmt.Errorf("%s has rounds of %g s, and the manual takes none under %v", results, r.Seconds, ShortestRound)
	}
	again := make([]*Run, len(repeats))
	for i, path := range repeats {
		if again[i], err = Read(path); err != nil {
			return err
		}
	}
	if len(again) > 0 {
		fmt.Print(r.RepeatTable(again))
	}
	path := filepath.Join(docs, "performance.md")
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	page := string(text)
	for _, part := range []struct{ name, text string }{
		{"run", r.about()}, {"throughput", r.throughputTable()},
	} {
		if page, err = replace(page, part.name, part.text); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	if err := r.drawServers(filepath.Join(docs, "performance-servers.svg")); err != nil {
		return err
	}
	if len(r.Growth) > 0 {
		if err := r.drawGrowth(filepath.Join(docs, "performance-growth.svg")); err != nil {
			return err
		}
	}
	return os.WriteFile(path, []byte(page), 0o644)
}

// throughputTable has a row for each workload that is compared with Redis. It shows the range
// of the rounds' ratios, because their median need not match the ratio of the median rates.
func (r *Run) throughputTable() string {
	var b strings.Builder
	b.WriteString("| Workload | Clients | Pipeline | trivet-follower | Its p99, ms | trivet | redis | redis+2 | etcd | nats | Range |\n")
	b.WriteString("|---|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|\n")
	shown := map[load.Work]bool{}
	for _, a := range aims() {
		mine, theirs := r.Find("trivet-follower", a.work), r.Find(a.against, a.work)
		if !strings.HasPrefix(a.against, "redis") || mine == nil || theirs == nil {
			continue
		}
		ratios := roundRatios(mine, theirs)
		if len(ratios) == 0 || shown[a.work] {
			continue
		}
		shown[a.work] = true
		name := a.work.Name
		if a.work.Size >= 1024 {
			name += fmt.Sprintf(" %d KiB", a.work.Size/1024)
		}
		fmt.Fprintf(&b, "| %s | %d | %d | %s | %.2f |", name, a.work.Clients, a.work.Pipeline, Count(mine.Median().Rate), mine.Median().P99)
		for _, peer := range []string{"trivet", "redis", "redis+2", "etcd", "nats"} {
			rate := ""
			if c := r.Find(peer, a.work); c != nil {
				rate = Count(c.Median().Rate)
			}
			fmt.Fprintf(&b, " %s |", rate)
		}
		fmt.Fprintf(&b, " %.2f–%.2f", slices.Min(ratios), slices.Max(ratios))
		if a.against != "redis+2" {
			fmt.Fprintf(&b, " (%s)", a.against)
		}
		b.WriteString(" |\n")
	}
	return b.String()
}

// replace puts text between the marks of a name.
func replace(page, name, text string) (string, error) {
	begin, end := "<!-- "+name+" -->\n", "<!-- end of "+name+" -->\n"
	head, rest, ok := strings.Cut(page, begin)
	_, tail, ended := strings.Cut(rest, end)
	if !ok || !ended {
		return "", fmt.Errorf("the marks %q and %q are not there", strings.TrimSpace(begin), strings.TrimSpace(end))
	}
	return head + begin + text + end + tail, nil
}

// about says when, where and with what the run was made.
func (r *Run) about() string {
	var b strings.Builder
	fmt.Fprintf(&b, "Measured on %s, in %d rounds of %g s.", r.Machine, r.Rounds, r.Seconds)
	if r.Steal >= 1 {
		fmt.Fprintf(&b, " CPU steal was %.0f %%.", r.Steal)
	}
	b.WriteString("\n")
	if len(r.Failures) > 0 {
		fmt.Fprintf(&b, "\nWhat failed:\n\n- %s\n", strings.Join(r.Failures, "\n- "))
	}
	return b.String()
}
