package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// An event is something that happens to the cluster while clients write.
type event struct {
	name, about string
	run         func(context.Context, *suite) (note string, err error)
	pause       time.Duration                       // longest that a client of trivet may wait; 0 for any
	calm        bool                                // no client of trivet may see an error
	steady      bool                                // none that tries again may
	only        string                              // what an error must begin with that a client of trivet sees; "" for any
	kit         bool                                // needs a kit
	long        bool                                // is run where --only names it
	timeout     time.Duration                       // of run and after; 0 for half an hour
	before      func(context.Context, *suite) error // prepares it, while nobody writes
	after       func(context.Context, *suite) error // clears up, while nobody writes
}

// events are all, in the order in which they happen. The bounds are many times
// what is usual on a machine with nothing else to do.
var events []event

func init() {
	events = []event{
		{name: "nothing", about: "ten seconds without an event", run: nothing, pause: 2 * time.Second, calm: true},
		{name: "metrics", about: "Prometheus' library reads what each pod exposes", run: scrape, pause: 2 * time.Second, calm: true},
		{name: "helm-test", about: "helm test", run: helmTest, pause: 2 * time.Second, calm: true},
		{name: "delete-follower", about: "delete the pods of both followers, one after the other", run: deleteFollowers, pause: 5 * time.Second, calm: true},
		{name: "delete-leader", about: "delete the leader's pod", run: deleteLeader, pause: 5 * time.Second, calm: true},
		{name: "delete-two", about: "delete the leader's pod and another at once, as Karpenter does near a deadline; they take turns", run: deleteTwo,
			pause: 5 * time.Second, calm: true},
		{name: "delete-three", about: "delete all pods at once; they take turns", run: deleteThree, pause: 10 * time.Second, steady: true},
		{name: "delete-all", about: "delete all pods at once, and do not let them wait", run: deleteAll, pause: time.Minute},
		{name: "delete-namespace", about: "delete the namespace of a second release, whose pods must not wait for each other", run: deleteWithNamespace,
			pause: 5 * time.Second, calm: true},
		{name: "lost-disk", about: "delete the leader's pod and its claim", run: lostDisk, pause: 5 * time.Second, calm: true},
		{name: "upgrade", about: "helm upgrade to another image and other settings", run: upgrade, pause: 5 * time.Second, calm: true},
		{name: "rollback", about: "helm rollback", run: rollback, pause: 5 * time.Second, calm: true},
		{name: "upgrade-pod-down", about: "helm upgrade while pod 0 is down, which is refused", run: upgradeWhileDown,
			before: breakFirstPod, pause: 5 * time.Second, calm: true},
		{name: "rollout-restart", about: "kubectl rollout restart while pod 0 is down, which waits for it", run: restartWhileDown,
			before: breakFirstPod, pause: 5 * time.Second, calm: true},
		{name: "fail-in-rollout", about: "pod 0 goes down during helm upgrade --wait, which waits for it", run: failDuringUpgrade,
			pause: 5 * time.Second, steady: true},
		{name: "repair", about: "a paused helm upgrade repairs pod 0, which the old values keep from running", run: repairByUpgrade,
			before: breakByValues, pause: 5 * time.Second, calm: true},
		{name: "scale", about: "helm upgrade to five nodes, then to three with other settings", run: scale, pause: 10 * time.Second, calm: true},
		{name: "scale-rollback", about: "helm rollback of a second release from three nodes to one, which is refused", run: scaleBack,
			before: installOne, after: leave, pause: 2 * time.Second, calm: true},
		{name: "password", about: "another password by helm upgrade; the old one is good until all nodes know the new one", run: changePassword,
			pause: 2 * time.Second, calm: true},
		{name: "grow", about: "larger volumes by helm upgrade of a second release, first of a class that refuses", run: growVolumes,
			before: installGrowing, after: leaveGrowing, pause: 2 * time.Second, calm: true},
		{name: "apply", about: "helm template, twice, and kubectl apply; the Job that Argo CD runs first refuses to go to one node", run: applyTwice,
			before: applyFirst, after: leaveApplied, pause: 2 * time.Second, calm: true},
		{name: "namespaces", about: "a release of the same name in another namespace gets a backup of this one", run: restoreElsewhere,
			pause: 5 * time.Second, calm: true},
		{name: "first-steps", about: "the commands of docs/kubernetes-start.md as they are printed there, in two namespaces", run: firstSteps,
			before: prepareFirstSteps, pause: 5 * time.Second, calm: true, kit: true},
		{name: "standby", about: "the commands of docs/standby.md as they are printed there, in two namespaces", run: standby,
			before: func(ctx context.Context, s *suite) error { return s.loadDefaultImage(ctx) }, pause: 10 * time.Second, calm: true, kit: true},
		{name: "keda", about: "the commands of docs/kubernetes-keda.md; the first time KEDA is compiled, which takes long", run: scaleWorkers,
			before: prepareWorkers, pause: 10 * time.Second, calm: true, kit: true, long: true},
		{name: "drain", about: "kubectl drain of the machine, which then takes pods again", run: drain, pause: 5 * time.Second, calm: true},
		{name: "versions", about: "helm upgrade of a second release from the version before, back to it, and up again", run: versions,
			before: installOld, after: leave, pause: 10 * time.Second, steady: true, kit: true},
		{name: "backlog", about: "a second release with default values takes a list of --backlog bytes, is upgraded, loses a disk, and drains it", run: backlog,
			before: installDefault, after: leave, pause: 30 * time.Second, steady: true, long: true, timeout: 3 * time.Hour},
		{name: "full-leader", about: "the leader's volume is full for 45 seconds, in a second release", run: fullLeader,
			before: onSmallVolumes, after: leaveSmallVolumes, pause: 5 * time.Second, calm: true, kit: true},
		{name: "full-all", about: "all volumes are full for 15 seconds, in a second release", run: fullAll,
			before: onSmallVolumes, after: leaveSmallVolumes, pause: time.Minute, only: "MISCONF", kit: true},
		{name: "kill", about: "SIGKILL of the leader's process", run: kill, pause: 10 * time.Second, steady: true, kit: true},
		{name: "oom", about: "the kernel kills the leader's process, as its container is out of memory", run: outOfMemory, pause: 10 * time.Second, steady: true, kit: true},
		{name: "black-hole", about: "no packet reaches or leaves the leader for fifteen seconds", run: blackHole, pause: 20 * time.Second, kit: true},
		{name: "recover", about: "the quorum is lost for good: two disks of three are gone; the third goes on", run: recoverQuorum, pause: 4 * time.Minute},
		{name: "archive", about: "turn the archive on, purge a queue, and restore it", run: undoPurge, calm: true},
		{name: "backup", about: "back up, uninstall, and restore into a new release", run: backupAndRestore, calm: true},
		{name: "restore-offline", about: "back up a backlog, uninstall, restore into a new release before its nodes start, and upgrade that", run: restoreOffline, calm: true},
		{name: "restore-moment", about: "replace the archiver, flush, uninstall, and restore the moment before the flush into a new release", run: restoreMoment, calm: true},
		{name: "restore-once", about: "a release that was restored and emptied gets larger volumes, with the hooks run as Argo CD runs them", run: growRestored,
			pause: 5 * time.Second, calm: true},
		{name: "bad-certificate", about: "a second release gets certificates that are none, and good ones again", run: breakTLS,
			before: installTLS, after: leave, pause: 2 * time.Second, calm: true},
		{name: "tls", about: "renewal of all certificates of a second release, with TLS for clients and between nodes", run: renewTLS,
			before: installTLS, after: leave, pause: 2 * time.Second, calm: true},
	}
}

// find returns the event with a name.
func find(name string) (event, bool) {
	for _, e := range events {
		if e.name == name {
			return e, true
		}
	}
	return event{}, false
}

func nothing(ctx context.Context, s *suite) (string, error) {
	select {
	case <-time.After(10 * time.Second):
	case <-ctx.Done():
	}
	return "", ctx.Err()
}

func deleteFollowers(ctx context.Context, s *suite) (string, error) {
	followers, err := s.on.followers(ctx)
	for _, name := range followers {
		if err == nil {
			err = s.on.deletePod(ctx, name)
		}
		if err == nil {
			err = s.on.settled(ctx, replicas)
		}
	}
	return "", err
}

func deleteLeader(ctx context.Context, s *suite) (string, error) {
	leader, err := s.on.leader(ctx)
	if err != nil {
		return "", err
	}
	return "", s.on.deletePod(ctx, leader)
}

func deleteAll(ctx context.Context, s *suite) (string, error) {
	pods, err := s.on.pods(ctx, s.on.name)
	if err != nil {
		return "", err
	}
	addresses := map[string]bool{}
	for _, p := range pods {
		addresses[p.Status.PodIP] = true
		if err := s.on.stopNow(ctx, p.Name); err != nil {
			return "", err
		}
	}
	for _, p := range pods {
		if err := until(ctx, p.Name+" to be replaced", func() error {
			now, err := s.kube.CoreV1().Pods(s.kube.namespace).Get(ctx, p.Name, meta.GetOptions{})
			if err == nil && now.UID == p.UID {
				err = errors.New("the old pod is there still")
			}
			return err
		}); err != nil {
			return "", err
		}
	}
	if err := s.on.settled(ctx, replicas); err != nil {
		return "", err
	}
	pods, err = s.on.pods(ctx, s.on.name)
	changed := 0
	for _, p := range pods {
		if !addresses[p.Status.PodIP] {
			changed++
		}
	}
	return fmt.Sprintf("%d new addresses", changed), err
}

// lostDisk deletes the claim first: Kubernetes keeps it until its pod is gone.
func lostDisk(ctx context.Context, s *suite) (string, error) {
	leader, err := s.on.leader(ctx)
	if err != nil {
		return "", err
	}
	return "", s.on.loseDisks(ctx, leader)
}

// loseDisks deletes pods with their claims, and waits for new ones.
func (r *release) loseDisks(ctx context.Context, names ...string) error {
	claims := r.CoreV1().PersistentVolumeClaims(r.namespace)
	old := map[string]string{}
	for _, name := range names {
		claim, err := claims.Get(ctx, "data-"+name, meta.GetOptions{})
		if err == nil {
			old[claim.Name] = string(claim.UID)
			err = claims.Delete(ctx, claim.Name, meta.DeleteOptions{})
		}
		if err == nil {
			err = r.stopNow(ctx, name)
		}
		if err != nil {
			return err
		}
	}
	for claim, uid := range old {
		if err := until(ctx, "a new "+claim, func() error {
			now, err := claims.Get(ctx, claim, meta.GetOptions{})
			if err == nil && string(now.UID) == uid {
				err = errors.New("the old claim is there still")
			}
			if apierrors.IsNotFound(err) {
				err = errors.New("there is none")
			}
			return err
		}); err != nil {
			return err
		}
	}
	return nil
}
