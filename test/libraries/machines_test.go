//go:build libraries && linux

package libraries

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/faults/network"
	"github.com/trivetdb/trivet/test/raw"
)

// TestExamplesOfInstall follows docs/install.md word for word, on five machines: three nodes, HAProxy and the operator's.
// Only systemd is missing, so the test starts what the unit says.
func TestExamplesOfInstall(t *testing.T) {
	names := []string{"a", "b", "c", "trivet", "operator"}
	machines := newMachines(t, names)
	proxy, operator := machines[3], machines[4]
	clone := t.TempDir()
	for name, target := range map[string]string{"trivet": cluster.Binary(t), "deploy": absolute(t, "../../deploy")} {
		if err := os.Symlink(target, filepath.Join(clone, name)); err != nil {
			t.Fatal(err)
		}
	}
	installService := example(t, installPage, `(?s)As root, on each machine:\n\n(.*?)\n\n`)

	operator.run(t, clone, "install trivet /usr/bin")
	operator.run(t, operator.home, installStep(t, 1))
	setup := filepath.Join(operator.home, "setup")
	var nodes []*process
	for _, m := range machines[:3] {
		// Python checks as strictly.
		operator.run(t, setup, "openssl verify -x509_strict -purpose sslserver -CAfile ca.crt "+m.name+"/tls.crt")
		m.run(t, clone, "userdel trivet || true\n"+installService)
		m.run(t, filepath.Join(setup, m.name), installStep(t, 3))
		nodes = append(nodes, m.start(t, "install -d -o trivet -m 700 /var/lib/trivet\n"+
			"exec setpriv --reuid trivet --regid trivet --clear-groups "+excerpt(t, "deploy/systemd/trivet.service", `ExecStart=(.*)`)))
	}
	steps := strings.Split(installStep(t, 4), "trivet status")
	operator.run(t, setup, steps[0])
	operator.await(t, setup, "trivet status"+steps[1]+"\ntest $(trivet status | grep -cE '^[abc] .*(leader|follower)') = 3")

	if err := os.WriteFile(filepath.Join(proxy.home, "haproxy.cfg"), []byte(installStep(t, 5)+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	proxy.start(t, "exec haproxy -db -f haproxy.cfg")
	operator.await(t, setup, installStep(t, 6))
	// It reads these from each node's HTTP port.
	operator.await(t, setup, "test $(trivet doctor | grep -cE '^[abc] +certificates +ok') = 3")

	nodes[0].kill(t)
	operator.await(t, setup, strings.Repeat(installStep(t, 6)+"\n", 6))

	// The last node still accepts connections, but is not ready. Only HAProxy's check can tell.
	held := operator.dialTLS(t, proxy, filepath.Join(setup, "ca.crt"))
	password, _ := operator.try(setup, "cat password")
	if reply, err := raw.New(held).Do("AUTH", strings.TrimSpace(password)); err != nil || reply.IsError() {
		t.Fatalf("AUTH: %v, %v", reply, err)
	}
	if held.ConnectionState().PeerCertificates[0].Subject.CommonName == "b.example.org" {
		nodes[2].kill(t)
	} else {
		nodes[1].kill(t)
	}
	held.SetDeadline(time.Now().Add(cluster.Patience))
	if _, err := held.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("a client stays connected to a node without a leader: %v", err)
	}
}

const installPage = "docs/install.md"

// installStep returns the block of a step of the setup for three machines.
func installStep(t *testing.T, step int) string {
	t.Helper()
	return example(t, installPage, fmt.Sprintf("(?s)\n%d\\. .*?```\\w+\n(.*?)\n    ```", step))
}

// A machine has its own network and system directories, and the host name NAME.example.org.
type machine struct {
	name, home string
	host       *network.Host
	enter      []string // the start of a command line that runs there
}

// ownDirectories keeps what is installed in a mount namespace from reaching this machine's files.
const ownDirectories = `
mkdir layers && mount -t tmpfs tmpfs layers
for dir in /etc /usr/bin /var/lib /var/log; do
	mkdir -p layers$dir/upper layers$dir/work
	mount -t overlay overlay -o lowerdir=$dir,upperdir=layers$dir/upper,workdir=layers$dir/work $dir
done
rm /etc/hosts && printf %s "$HOSTS" >/etc/hosts
touch ready
exec sleep infinity`

func newMachines(t *testing.T, names []string) (all []*machine) {
	t.Helper()
	lan, err := network.New(1, len(names))
	if err != nil {
		t.Fatalf("this test needs root and /dev/net/tun: %v", err)
	}
	t.Cleanup(lan.Close)
	hosts := "127.0.0.1 localhost\n"
	for i, name := range names {
		hosts += fmt.Sprintf("%s %s.example.org\n", lan.Hosts[i].IP, name)
	}
	for i, name := range names {
		m := &machine{name: name, home: t.TempDir(), host: lan.Hosts[i]}
		first := start(t, m.home, "machine-"+name, []string{"HOSTS=" + hosts},
			append(m.host.Through(), "unshare", "--mount", "--propagation", "private", "sh", "-ec", ownDirectories))
		eventually(t, name+" has its own directories", func() bool {
			if !first.running() {
				t.Fatalf("cannot set up machine %s", name)
			}
			_, err := os.Stat(filepath.Join(m.home, "ready"))
			return err == nil
		})
		m.enter = []string{"nsenter", "--net", "--mount", "--target", strconv.Itoa(first.cmd.Process.Pid), "--"}
		all = append(all, m)
	}
	return all
}

// eventually waits until done returns true.
func eventually(t *testing.T, what string, done func() bool) {
	t.Helper()
	for deadline := time.Now().Add(patience); !done(); time.Sleep(100 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("after %v still not: %s", patience, what)
		}
	}
}

// shell returns the command line that runs a script in a directory, and ends at its first error.
func (m *machine) shell(dir, script string) []string {
	return slices.Concat(m.enter, []string{"env", "-i", "-C", dir, "HOME=" + m.home, "PATH=/usr/sbin:/usr/bin:/sbin:/bin",
		"sh", "-ec", "systemctl() { :; }\n" + script})
}

func (m *machine) try(dir, script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), cluster.Patience)
	defer cancel()
	args := m.shell(dir, script)
	out, err := exec.CommandContext(ctx, args[0], args[1:]...).CombinedOutput()
	return string(out), err
}

func (m *machine) run(t *testing.T, dir, script string) {
	t.Helper()
	if out, err := m.try(dir, script); err != nil {
		t.Fatalf("on %s: %v\n%s\n%s", m.name, err, script, out)
	}
}

// await repeats a script until it succeeds.
func (m *machine) await(t *testing.T, dir, script string) {
	t.Helper()
	for deadline := time.Now().Add(patience); time.Now().Before(deadline); time.Sleep(200 * time.Millisecond) {
		if _, err := m.try(dir, script); err == nil {
			return
		}
	}
	m.run(t, dir, script)
}

func (m *machine) start(t *testing.T, script string) *process {
	t.Helper()
	return start(t, m.home, m.name, nil, m.shell(m.home, script))
}

// dialTLS connects to the Redis port of another machine.
func (m *machine) dialTLS(t *testing.T, to *machine, caFile string) *tls.Conn {
	t.Helper()
	ca, err := os.ReadFile(caFile)
	if err != nil {
		t.Fatal(err)
	}
	config := &tls.Config{ServerName: to.name + ".example.org", RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(ca)
	conn, err := m.host.Dial(t.Context(), "tcp", to.host.IP.String()+":6379")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return tls.Client(conn, config)
}
