//go:build history

package promises

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/older"
)

func TestMain(m *testing.M) {
	cluster.Parallel(8)
	os.Exit(cluster.Main(m, func(testing.TB) {}))
}

// A version is a release or this tree.
type version struct {
	name, dir, program string
	source             []sourcePackage
	node               *cluster.Node
	help               map[string]string // by command
}

func open(t *testing.T, name, dir, program string) *version {
	v := &version{name: name, dir: dir, program: program, source: load(t, dir)}
	v.help = helps(t, v)
	v.node = startNode(t, program, "--queue-metrics", "jobs")
	exercise(t, v.node)
	return v
}

// kinds list the names of a version. Fewer than least mean that the listing is broken.
var kinds = []struct {
	name  string
	list  func(*testing.T, *version) set
	least int
}{
	{"flags", commandsAndFlags, 100},
	{"variables", variables, 15},
	{"commands", redisCommands, 300},
	{"routes", routes, 10},
	{"metrics", metrics, 80},
	{"chart", chartValues, 200},
}

// metricsTime is how long a metric may take to show. The libraries report every 10 seconds or more often.
const metricsTime = 30 * time.Second

// TestNames fails for each name of a release that this version lacks.
func TestNames(t *testing.T) {
	now := open(t, "this version", older.Root(t), cluster.Binary(t))
	older.Each(t, func(t *testing.T, r older.Release) {
		before := open(t, r.Name, r.Dir, r.Build(t, "cmd/trivet"))
		t.Run("json", func(t *testing.T) { report(t, r.Name, "json", lostFields(shapes(t, before), shapes(t, now))) })
		for _, k := range kinds {
			t.Run(k.name, func(t *testing.T) {
				had := k.list(t, before)
				plausible(t, before, k.name, len(had), k.least)
				lost := lacking(had, k.list(t, now))
				// Libraries make a metric when they first report it, some after seconds.
				for end := time.Now().Add(metricsTime); k.name == "metrics" && len(unexpected(t, r.Name, k.name, lost)) > 0 && time.Now().Before(end); {
					time.Sleep(500 * time.Millisecond)
					exercise(t, now.node)
					lost = lacking(had, k.list(t, now))
				}
				report(t, r.Name, k.name, lost)
			})
		}
	})
}

func lacking(before, now set) set {
	lost := set{}
	for _, name := range before.without(now) {
		lost[name] = true
	}
	return lost
}

func plausible(t *testing.T, v *version, what string, found, least int) {
	t.Helper()
	t.Logf("%s: %d in %s", what, found, v.name)
	if found < least {
		t.Fatalf("that is fewer than %d: the code that lists them has to be mended", least)
	}
}

// report fails for what is lost, unless that is known.
func report(t *testing.T, release, kind string, lost set) {
	t.Helper()
	fresh := unexpected(t, release, kind, lost)
	for _, name := range fresh {
		t.Errorf("gone since %s: %s %s", release, kind, name)
	}
	if known := len(lost) - len(fresh); known > 0 {
		t.Logf("%d are known to be gone, see testdata/%s.gone", known, release)
	}
}

// unexpected returns the lost names that are not in testdata/RELEASE.gone.
func unexpected(t *testing.T, release, kind string, lost set) []string {
	t.Helper()
	known := gone(t, release, kind)
	return slices.DeleteFunc(lost.without(nil), func(name string) bool {
		return slices.ContainsFunc(known, func(entry string) bool { return covers(entry, name) })
	})
}

// gone returns the entries of a kind in testdata/RELEASE.gone. Each paragraph of that file must
// start with a comment that gives the reason.
func gone(t *testing.T, release, kind string) (entries []string) {
	t.Helper()
	text, err := os.ReadFile("testdata/" + release + ".gone")
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		t.Fatal(err)
	}
	for paragraph := range strings.SplitSeq(string(text), "\n\n") {
		if !strings.HasPrefix(paragraph, "# ") {
			t.Fatalf("%s.gone gives no reason for:\n%s", release, paragraph)
		}
		for line := range strings.SplitSeq(paragraph, "\n") {
			if entry, ok := strings.CutPrefix(line, kind+" "); ok {
				entries = append(entries, entry)
			}
		}
	}
	return entries
}

// covers reports whether an entry stands for a name. Three dots at its end match any rest.
func covers(entry, name string) bool {
	start, open := strings.CutSuffix(entry, "...")
	return entry == name || open && strings.HasPrefix(name, start)
}
