package helmhook

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/node/kubernetes"
	"github.com/trivetdb/trivet/test/certs"
	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/kubeapi"
)

func TestMain(m *testing.M) {
	cluster.Parallel(6)
	os.Exit(cluster.Main(m, func(testing.TB) {}))
}

// newRelease returns a release called set, and the API server that knows it.
func newRelease(t *testing.T, addresses ...string) (*Release, *kubeapi.Server, *strings.Builder) {
	t.Helper()
	api := kubeapi.Listen(t)
	api.Put("", nil)
	var pods *kubernetes.Pods
	var err error
	api.WithEnv(func() { pods, err = kubernetes.InPod(api.Dir) })
	if err != nil {
		t.Fatal(err)
	}
	said := &strings.Builder{}
	return &Release{
		Name: "set", API: pods, Cluster: admin.Client{Addresses: addresses}, Out: said, Replicas: 3, CheckScale: true,
		Secret: SecretSpec{Name: "set", Generate: []string{PeerSecretKey, GossipKey}, PasswordKey: "password", Timeout: cluster.Patience},
	}, api, said
}

func claimOf(storage string) kubeapi.Object {
	return kubeapi.Object{"spec": kubeapi.Object{"resources": kubeapi.Object{"requests": kubeapi.Object{"storage": storage}}}}
}

func setOf(replicas int, storage string) kubeapi.Object {
	return kubeapi.Object{"metadata": kubeapi.Object{}, "spec": kubeapi.Object{"replicas": replicas, "volumeClaimTemplates": []any{claimOf(storage)}}}
}

func secretData(t *testing.T, api *kubeapi.Server) map[string]string {
	t.Helper()
	data := map[string]string{}
	for key, value := range api.Get("secrets/set")["data"].(kubeapi.Object) {
		text, err := base64.StdEncoding.DecodeString(value.(string))
		if err != nil {
			t.Fatal(err)
		}
		data[key] = string(text)
	}
	return data
}

// TestPrepareSecrets makes each secret once, and leaves what is there.
func TestPrepareSecrets(t *testing.T) {
	r, api, _ := newRelease(t)
	prepare := func() map[string]string {
		t.Helper()
		if err := r.Prepare(t.Context()); err != nil {
			t.Fatal(err)
		}
		return secretData(t, api)
	}
	first := prepare()
	for _, key := range []string{PeerSecretKey, GossipKey, "password"} {
		if len(first[key]) < 26 {
			t.Errorf("%s is %q", key, first[key])
		}
	}
	if again := prepare(); fmt.Sprint(again) != fmt.Sprint(first) {
		t.Errorf("made anew: %v, %v", first, again)
	}
	// A Secret of an older chart, without a peer secret.
	api.Put("secrets/set", kubeapi.Object{"data": kubeapi.Object{"password": "b2xk", GossipKey: "a2V5"}})
	if got := prepare(); got["password"] != "old" || got[GossipKey] != "key" || len(got[PeerSecretKey]) < 26 {
		t.Errorf("got %v", got)
	}
	r.Secret.NewPassword = "new" // there are no nodes to ask
	if got := prepare(); got["password"] != "new" || got[acceptedKey] != "" {
		t.Errorf("got %v", got)
	}
}

// TestPreparePassword changes the password of a running node, which accepts both until the new
// one is in the Secret.
func TestPreparePassword(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	files := []string{filepath.Join(dir, "password"), filepath.Join(dir, acceptedKey)}
	if err := os.WriteFile(files[0], []byte("old"), 0o600); err != nil {
		t.Fatal(err)
	}
	c := cluster.New(t)
	n := c.Add("--bootstrap-expect", "1", "--name", "set-0", "--password-file", strings.Join(files, ","))
	n.Start()
	r, api, said := newRelease(t)
	api.Put("secrets/set", kubeapi.Object{"metadata": kubeapi.Object{}, "data": kubeapi.Object{"password": "b2xk", GossipKey: "a2V5", PeerSecretKey: "a2V5"}})
	api.Put("pods/set-0", kubeapi.Object{"metadata": kubeapi.Object{}})
	api.Put("statefulsets/set", setOf(1, "8Gi"))
	good := func(password string) bool {
		c := redis.NewClient(&redis.Options{Addr: n.Redis, Password: password, MaxRetries: -1, DialerRetries: 1})
		defer c.Close()
		return c.Ping(t.Context()).Err() == nil
	}
	c.Until("it answers", cluster.Patience, func(context.Context) bool { return good("old") })

	// kubelet, which writes the Secret's keys to the node's files.
	stop, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		for {
			select {
			case <-stop:
				return
			case <-time.After(100 * time.Millisecond):
			}
			data := secretData(t, api)
			for _, key := range []string{"password", acceptedKey} {
				certs.Put(t, dir, key, []byte(data[key])) // the node never sees half a file
			}
		}
	}()
	defer func() { close(stop); <-done }()

	r.Replicas, r.Secret.NewPassword = 1, "new"
	r.Cluster.Addresses = []string{n.Redis, "set-1..nowhere:6379"} // set-1 is not there yet, and no resolver asks for such a name
	if err := r.Prepare(t.Context()); err != nil {
		t.Fatal(err, said)
	}
	if got := secretData(t, api); got["password"] != "new" || got[acceptedKey] != "" || !good("new") {
		t.Errorf("got %v, accepted %v", got, good("new"))
	}
	if api.Get("pods/set-0")["metadata"].(kubeapi.Object)["annotations"] == nil {
		t.Error("kubelet was not told")
	}
	c.Until("the old one ends", cluster.Patience, func(context.Context) bool { return !good("old") })
}

// TestPreparePasswordRefused leaves the password alone where a node does not take the new one.
func TestPreparePasswordRefused(t *testing.T) {
	t.Parallel()
	c := cluster.New(t)
	n := c.Add("--bootstrap-expect", "1", "--name", "set-0", "--password", "old")
	n.Start()
	old := admin.Dialer{Password: "old"}.Open(n.Redis)
	defer old.Close()
	c.Until("it answers", cluster.Patience, func(ctx context.Context) bool { return old.Ping(ctx).Err() == nil })
	r, api, _ := newRelease(t, n.Redis)
	api.Put("secrets/set", kubeapi.Object{"metadata": kubeapi.Object{}, "data": kubeapi.Object{"password": "b2xk", GossipKey: "a2V5", PeerSecretKey: "a2V5"}})
	api.Put("statefulsets/set", setOf(1, "8Gi"))
	r.Replicas, r.Secret.NewPassword, r.Secret.Timeout = 1, "new", time.Second
	err := r.Prepare(t.Context())
	if err == nil || !strings.Contains(err.Error(), "the password is unchanged") || !strings.Contains(err.Error(), n.Redis) {
		t.Errorf("got %v", err)
	}
	if got := secretData(t, api); got["password"] != "old" || got[acceptedKey] != "" {
		t.Errorf("the Secret has %v", got)
	}
}

// TestPrepareScale refuses to stop a majority, and asks nobody where none goes.
func TestPrepareScale(t *testing.T) {
	t.Parallel()
	c := cluster.New(t)
	for _, name := range []string{"set-0", "set-1", "set-2"} {
		n := c.Add("--bootstrap-expect", "3", "--name", name)
		n.Name = name
		n.Start()
	}
	r, api, _ := newRelease(t, c.Settled().Redis)
	api.Put("statefulsets/set", setOf(3, "8Gi"))
	r.Replicas = 1
	if err := r.Prepare(t.Context()); err == nil || !strings.Contains(err.Error(), "set-1, set-2 would stop at once") {
		t.Errorf("to 1: %v", err)
	}
	if api.Get("secrets/set") != nil {
		t.Error("something was changed before the refusal")
	}
	r.Cluster.Addresses = []string{"127.0.0.1:1"}
	for _, replicas := range []int{3, 5} {
		r.Replicas = replicas
		if err := r.Prepare(t.Context()); err != nil {
			t.Errorf("to %d: %v", replicas, err)
		}
	}
}

// TestPrepareVolumes enlarges the claims that are there, and has the StatefulSet made anew.
func TestPrepareVolumes(t *testing.T) {
	r, api, said := newRelease(t)
	r.Storage = "8Gi"
	size := func(claim string) any {
		o := api.Get("persistentvolumeclaims/" + claim)
		for _, key := range []string{"spec", "resources", "requests"} {
			o = o[key].(kubeapi.Object)
		}
		return o["storage"]
	}
	put := func() {
		api.Put("statefulsets/set", setOf(3, "8192Mi"))
		for i := range 2 {
			api.Put(fmt.Sprint("persistentvolumeclaims/data-set-", i), claimOf("8Gi"))
		}
	}
	put()
	if err := r.Prepare(t.Context()); err != nil || api.Get("statefulsets/set") == nil {
		t.Fatalf("the same size: %v, %s", err, said)
	}
	r.BackupClaim = `{"kind":"PersistentVolumeClaim","metadata":{"name":"set-backup"}}`
	for range 2 {
		if err := r.Prepare(t.Context()); err != nil || api.Get("persistentvolumeclaims/set-backup") == nil {
			t.Errorf("the volume for backups: %v", err)
		}
	}
	r.Storage = "16Gi"
	api.Refuse = func(method, at string) string {
		if method == "PATCH" && strings.HasPrefix(at, "persistent") {
			return "only dynamically provisioned pvc can be resized"
		}
		return ""
	}
	err := r.Prepare(t.Context())
	if err == nil || !strings.Contains(err.Error(), "A larger disk") || !strings.Contains(err.Error(), "only dynamically") || api.Get("statefulsets/set") == nil {
		t.Errorf("a class that cannot: %v", err)
	}
	api.Refuse = nil
	if err := r.Prepare(t.Context()); err != nil || api.Get("statefulsets/set") != nil || size("data-set-0") != "16Gi" || size("data-set-1") != "16Gi" {
		t.Errorf("larger: %v, %v, %s", err, size("data-set-0"), said)
	}
	// A rollback goes to the smaller template; the volumes stay.
	api.Put("statefulsets/set", setOf(3, "16Gi"))
	r.Storage = "8Gi"
	if err := r.Prepare(t.Context()); err != nil || api.Get("statefulsets/set") != nil || size("data-set-0") != "16Gi" {
		t.Errorf("smaller: %v, %v", err, size("data-set-0"))
	}
}

// TestPrepareRetries has the API server throttle or fail the first attempt at every request.
func TestPrepareRetries(t *testing.T) {
	t.Parallel()
	for _, status := range []int{http.StatusTooManyRequests, http.StatusGatewayTimeout} {
		r, api, _ := newRelease(t)
		api.Put("statefulsets/set", setOf(3, "8Gi"))
		api.Put("persistentvolumeclaims/data-set-0", claimOf("8Gi"))
		r.Storage, r.BackupClaim = "16Gi", `{"metadata":{"name":"set-backup"}}`
		r.Secret.Name = "" // a conflict there costs a second
		tried := map[string]bool{}
		api.Disturb = func(method, at string) int {
			if tried[method+" "+at] {
				return 0
			}
			tried[method+" "+at] = true
			return status
		}
		err := r.Prepare(t.Context())
		if err != nil || !tried["DELETE statefulsets/set"] || api.Get("statefulsets/set") != nil || api.Get("persistentvolumeclaims/set-backup") == nil {
			t.Errorf("status %d: %v after %v", status, err, tried)
		}
	}
}
