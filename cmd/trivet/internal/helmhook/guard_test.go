package helmhook

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/trivetdb/trivet/node/server"
	"github.com/trivetdb/trivet/test/cluster"
	"github.com/trivetdb/trivet/test/kubeapi"
	"github.com/trivetdb/trivet/test/random"
)

// newGuard returns the guard of set-2, which a rolling update has deleted.
func newGuard(t *testing.T, pods string, addresses ...string) (*Guard, *kubeapi.Server) {
	t.Helper()
	r, api, _ := newRelease(t, addresses...)
	api.Put("statefulsets/set", rollingSet(3, "RollingUpdate", "new"))
	putPods(api, pods)
	return &Guard{Release: *r, Pod: "set-2", Timeout: time.Hour, Outage: time.Hour, Poll: 5 * time.Millisecond}, api
}

func waitingFor(api *kubeapi.Server) any {
	annotations, _ := api.Get("pods/set-2")["metadata"].(kubeapi.Object)["annotations"].(kubeapi.Object)
	return annotations[waitingAnnotation]
}

// start runs a guard until the test ends.
func start(t *testing.T, g *Guard) <-chan error {
	done := make(chan error, 1)
	go func() { done <- g.Wait(t.Context()) }()
	return done
}

// holds fails the test unless the guard keeps polling, and says that it waits for these members.
func holds(t *testing.T, api *kubeapi.Server, done <-chan error, members string) {
	t.Helper()
	const calls = 12 // of three polls
	deadline := time.After(cluster.Patience)
	for enough := api.Calls() + calls; waitingFor(api) != members || api.Calls() < enough; {
		select {
		case err := <-done:
			t.Fatalf("the node may stop while %s is missing (%v)", members, err)
		case <-deadline:
			t.Fatalf("the guard waits for %v, want %s", waitingFor(api), members)
		case <-time.After(time.Millisecond):
		}
	}
}

func ends(t *testing.T, done <-chan error) {
	t.Helper()
	select {
	case err := <-done:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(cluster.Patience):
		t.Error("the guard still waits")
	}
}

// TestGuardHolds waits only if a healthy pod that will be replaced is deleted, and then only if the
// quorum needs it or a rolling update has deleted it.
func TestGuardHolds(t *testing.T) {
	for name, c := range map[string]struct {
		pods  string
		set   kubeapi.Object
		deny  bool
		waits bool
	}{
		"rollout":             {pods: "DRT", waits: true},
		"pod 0 is absent":     {pods: "-RT", waits: true},
		"pod 0 is stopping":   {pods: "TRT", waits: true},
		"pod 0 waits":         {pods: "WRT"},
		"all are up":          {pods: "RRT"},
		"a broken pod":        {pods: "DRX"},
		"a liveness probe":    {pods: "DRR"},
		"a deletion":          {pods: "DRT", set: rollingSet(3, "RollingUpdate", "old"), waits: true},
		"paused":              {pods: "DRT", set: rollingSet(3, "OnDelete", "new"), waits: true},
		"a deletion, of five": {pods: "DRTRR", set: rollingSet(5, "RollingUpdate", "old")},
		"a rollout, of five":  {pods: "DRTRR", set: rollingSet(5, "RollingUpdate", "new"), waits: true},
		"a scale-down":        {pods: "DRT", set: rollingSet(2, "RollingUpdate", "new")},
		"a scale-down to 0":   {pods: "TTT", set: rollingSet(0, "RollingUpdate", "old")},
		"an uninstall":        {pods: "DRT", deny: true},
	} {
		g, api := newGuard(t, c.pods)
		g.Timeout = 0
		api.Put("statefulsets/set", c.set)
		if c.deny {
			api.Fail(http.StatusForbidden)
		}
		if err := g.Wait(t.Context()); (err != nil) != c.waits || err != nil && !strings.HasSuffix(err.Error(), "missing: set-0") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestGuardsKeepQuorum deletes pods at about the same time, and plays kubelet and the controller. All of
// them are replaced, and a majority runs throughout.
func TestGuardsKeepQuorum(t *testing.T) {
	t.Parallel()
	rng := random.New(t)
	for range random.Size(12, 200) {
		n := 3 + 2*rng.IntN(2)
		first, api := newGuard(t, strings.Repeat("R", n))
		api.Put("statefulsets/set", rollingSet(n, "RollingUpdate", "old"))
		var stopped atomic.Int64
		var guards []<-chan error
		deleted := rng.Perm(n)[:n/2+1+rng.IntN(n-n/2)]
		for _, i := range deleted {
			g, done := *first, make(chan error, 1)
			g.Pod, guards = g.podName(i), append(guards, done)
			before, step := time.Duration(rng.IntN(3)*rng.IntN(20))*time.Millisecond, time.Duration(rng.IntN(30))*time.Millisecond
			go func() {
				time.Sleep(before)
				api.Put("pods/"+g.Pod, podOf('T'))
				err := g.Wait(t.Context())
				if down := stopped.Add(1); down > int64(n/2) {
					err = fmt.Errorf("with the pods %v of %d deleted, %d have stopped", deleted, n, down)
				}
				time.Sleep(step) // the node shuts down, and its pod still looks ready
				api.Put("pods/"+g.Pod, podOf('D'))
				time.Sleep(step)
				stopped.Add(-1)
				api.Put("pods/"+g.Pod, podOf('R'))
				done <- err
			}()
		}
		for _, done := range guards {
			ends(t, done)
		}
	}
}

// TestGuardShortGracePeriod leaves the node time to stop if the deletion allows less than the pod asks for.
func TestGuardShortGracePeriod(t *testing.T) {
	g, api := newGuard(t, "DRT")
	self := podOf('T')
	self["metadata"].(kubeapi.Object)["deletionGracePeriodSeconds"] = shutdownTime.Seconds()
	api.Put("pods/set-2", self)
	ctx, cancel := context.WithTimeout(t.Context(), cluster.Patience)
	defer cancel()
	if err := g.Wait(ctx); err == nil || !strings.HasSuffix(err.Error(), "missing: set-0") {
		t.Error(err)
	}
}

// TestGuardOfDeletedNamespace stops waiting if all pods are deleted and none comes back.
func TestGuardOfDeletedNamespace(t *testing.T) {
	g, api := newGuard(t, "-RT")
	g.Outage = 20 * time.Millisecond
	done := start(t, g)
	holds(t, api, done, "set-0")
	putPods(api, "-W")
	ends(t, done)
}

// TestGuardWithExpiredToken goes by its real node once the API server no longer takes the pod's token.
func TestGuardWithExpiredToken(t *testing.T) {
	t.Parallel()
	c, nodes := startSet(t, 3)
	nodes[0].Kill()
	g, api := newGuard(t, "DRT", nodes[2].Redis)
	api.Renew("e30." + base64.RawURLEncoding.EncodeToString([]byte(`{"exp":1}`)) + ".signature")
	done := start(t, g)
	holds(t, api, done, "set-0")
	api.Fail(http.StatusUnauthorized)
	holds(t, api, done, "set-0")
	nodes[0].Start()
	c.Settled()
	ends(t, done)
}

// startSet starts a cluster whose nodes have the names of pods.
func startSet(t *testing.T, size int) (c *cluster.Cluster, nodes []*cluster.Node) {
	c = cluster.New(t)
	for i := range size {
		n := c.Add("--bootstrap-expect", fmt.Sprint(size), "--name", fmt.Sprint("set-", i))
		n.Name = fmt.Sprint("set-", i)
		n.Start()
		nodes = append(nodes, n)
	}
	c.Settled()
	return c, nodes
}

// TestGuardEnds holds a pod through a rollback, a pause and a recreated StatefulSet, until one of the
// things happens that end the wait.
func TestGuardEnds(t *testing.T) {
	for name, event := range map[string]func(*kubeapi.Server){
		"the pod is back": func(api *kubeapi.Server) { putPods(api, "R") },
		"an uninstall":    func(api *kubeapi.Server) { api.Fail(http.StatusUnauthorized) },
		"a scale-down":    func(api *kubeapi.Server) { api.Put("statefulsets/set", rollingSet(2, "RollingUpdate", "new")) },
		"an operator": func(api *kubeapi.Server) {
			api.Put("pods/set-2", kubeapi.Object{"metadata": kubeapi.Object{"annotations": kubeapi.Object{stopAnnotation: "now"}}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			g, api := newGuard(t, "DRT")
			unobserved := rollingSet(3, "RollingUpdate", "old")
			unobserved["metadata"].(kubeapi.Object)["generation"] = 3
			api.Put("statefulsets/set", unobserved)
			done := start(t, g)
			for api.Calls() < 3 && len(done) == 0 {
				time.Sleep(time.Millisecond)
			}
			for _, set := range []kubeapi.Object{rollingSet(3, "RollingUpdate", "new"), rollingSet(3, "RollingUpdate", "old"), rollingSet(3, "OnDelete", "new")} {
				api.Put("statefulsets/set", set)
				holds(t, api, done, "set-0")
			}
			if err := g.orphanPods(t.Context()); err != nil {
				t.Fatal(err)
			}
			holds(t, api, done, "set-0")
			event(api)
			ends(t, done)
		})
	}
}

// TestGuardWithoutQuorum stops waiting once no other pod is ready.
func TestGuardWithoutQuorum(t *testing.T) {
	g, api := newGuard(t, "DRT")
	g.Outage = 20 * time.Millisecond
	done := start(t, g)
	holds(t, api, done, "set-0")
	putPods(api, "DD")
	ends(t, done)
}

// TestMissingMembers combines what Kubernetes and the node know, for the guard of set-1.
func TestMissingMembers(t *testing.T) {
	for _, c := range []struct {
		pods    string
		members string // Voter, Learner, Dead voter, or none (-)
		want    string
	}{
		{"RTR", "VVV", ""},
		{"RTR", "", ""},
		{"DTR", "VVV", "set-0"}, // it is catching up
		{"RTR", "DVV", "set-0"}, // its machine has just died
		{"RTR", "LVV", "set-0"},
		{"RTR", "-VV", "set-0"},
		{"RTT", "VVV", "set-2"},
		{"TTR", "VVV", "set-0"}, // it may be stopping
		{"WTR", "VVV", ""},
		{"RTW", "VVV", "set-2"},
		{"RTR", "VVVVD", "set-3 set-4"}, // a scale-down in the same upgrade
		{"RTR", "VVVLL", ""},
	} {
		g, _ := newGuard(t, c.pods)
		g.Pod, g.replicas = "set-1", len(c.pods)
		pods, err := g.pods(t.Context(), len(c.pods))
		if err != nil {
			t.Fatal(err)
		}
		var status server.ClusterStatus
		for i, kind := range c.members {
			if kind != '-' {
				status.Members = append(status.Members, server.Member{Name: g.podName(i), Voter: kind != 'L', Alive: kind != 'D'})
			}
		}
		if v := g.judge(pods, status); strings.Join(v.missing, " ") != c.want {
			t.Errorf("%+v: %q", c, v.missing)
		}
	}
}

// TestGuardOfLeader guards a real leader in an upgrade that also scales from four pods to three. It
// hands over the leadership, and removes the surplus member once that has stopped.
func TestGuardOfLeader(t *testing.T) {
	t.Parallel()
	c, nodes := startSet(t, 4)
	g, api := newGuard(t, "RRT", nodes[2].Redis)
	g.Poll = 50 * time.Millisecond
	status := func(ctx context.Context) server.ClusterStatus {
		s, _, _ := g.Cluster.Status(ctx)
		return s
	}
	c.Until("set-2 leads", cluster.Patience, func(ctx context.Context) bool {
		_, err := g.Cluster.Do(ctx, "RAFT", "TRANSFER", "set-2")
		return err == nil && status(ctx).Node.Role == "leader"
	})
	done := start(t, g)
	c.Until("set-2 waits for set-3", cluster.Patience, func(context.Context) bool { return strings.Contains(fmt.Sprint(waitingFor(api)), "set-3") })
	c.Until("set-2 follows", cluster.Patience, func(ctx context.Context) bool {
		return status(ctx).Node.Role == "follower" || len(done) > 0 // on a starved machine, set-3 can seem dead
	})
	nodes[3].Kill()
	ends(t, done)
	c.Until("three members are left", cluster.Patience, func(ctx context.Context) bool { return len(status(ctx).Members) == 3 })
}
