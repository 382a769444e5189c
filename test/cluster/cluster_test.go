package cluster

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
)

var shared *Cluster

func TestMain(m *testing.M) { os.Exit(Main(m, func(t testing.TB) { shared = New(t) })) }

// TestSourcesAreWatched reads what go test decides by whether a result can be used again.
// It must name the sources even where the program was built before the tests began.
func TestSourcesAreWatched(t *testing.T) {
	const child = "CLUSTER_TEST_CHILD"
	if shared.With(t); os.Getenv(child) != "" {
		return
	}
	file := filepath.Join(t.TempDir(), "log")
	cmd := exec.Command(os.Args[0], "-test.run=^TestSourcesAreWatched$", "-test.testlogfile="+file)
	cmd.Env = append(os.Environ(), child+"=1")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	log, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"cmd/trivet", "node", "node/internal/store", "node/internal/console/page", "go.mod", "go.sum"} {
		if !strings.Contains(string(log), " "+filepath.Join(root, name)+"\n") {
			t.Errorf("go test does not hear of %s", name)
		}
	}
}

// TestPorts has many ask for the same ports at once, and then a stranger have one of them.
func TestPorts(t *testing.T) {
	b, err := reserve()
	if err != nil {
		t.Fatal(err)
	}
	defer b.release()
	_, text, _ := net.SplitHostPort(b.addrs[0])
	port, _ := strconv.Atoi(text)
	var others sync.WaitGroup
	for range 8 {
		others.Go(func() {
			if again, err := reserveAt(port); err == nil {
				again.release()
				t.Error("ports on which no node listens just now were given twice")
			}
		})
	}
	others.Wait()
	for _, addr := range b.addrs {
		l, err := net.Listen("tcp", addr)
		if err != nil {
			t.Fatalf("a node cannot have its port: %v", err)
		}
		if b.probe() == nil {
			t.Errorf("%s is taken for free", addr)
		}
		l.Close()
	}
}

// TestRaceFails has a node log a data race.
func TestRaceFails(t *testing.T) {
	test := &noting{TB: t}
	t.Cleanup(func() { // after that of the cluster
		if !strings.Contains(test.errors, "n1 has a data race:\nWARNING: DATA RACE\nWrite at") {
			t.Errorf("the test has failed with %q", test.errors)
		}
	})
	n := New(test).Add()
	if err := os.WriteFile(n.Log, []byte("ready\n==================\nWARNING: DATA RACE\nWrite at 0x1\n==================\n"), 0o600); err != nil {
		t.Fatal(err)
	}
}

// A noting test keeps its errors to itself.
type noting struct {
	testing.TB
	errors string
}

func (n *noting) Errorf(format string, args ...any) { n.errors += fmt.Sprintf(format, args...) }
