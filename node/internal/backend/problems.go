package backend

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/trivetdb/trivet/fsm"
)

// A Problem is something that keeps a cluster from doing its job, or puts its data at risk, although its nodes may all
// be up. None is a reason not to restart a node, which may be the fix. trivet status, trivet doctor and the console show
// the same words.
type Problem struct {
	Check string `json:"check"` // what it is about, such as CheckProducers
	// Failure says that harm is being done. Otherwise it is a warning.
	Failure bool   `json:"failure"`
	What    string `json:"what"` // a clause in lower case, like Advice
	Advice  string `json:"advice"`
}

// What problems are about.
const (
	CheckProducers = "producers"
	CheckWorkers   = "workers"
	CheckWrites    = "writes"
	CheckDisks     = "disks"
	CheckStandby   = "standby"
	CheckArchive   = "archive"
	CheckBackup    = "backup"
	CheckMachines  = "machines"
	CheckTime      = "time"
	CheckDatabases = "databases"
	CheckSettings  = "settings"
)

// A Refusal is a reason why producers get errors.
type Refusal string

// The reasons, as the status and the metrics name them.
const (
	RefusedMaxMemory  Refusal = "max-memory"
	RefusedPinned     Refusal = "pinned-memory"
	RefusedDisk       Refusal = "disk"
	RefusedQueueLimit Refusal = "queue-limit"
)

// A FullQueue is a queue that refuses producers because of its limit.
type FullQueue struct {
	DB   int    `json:"db"`
	Name string `json:"name"`
}

// staleArchive is the age, in seconds, beyond which an archive has fallen behind. The alert TrivetArchiveOld has the same.
const staleArchive = 60

// Diagnose returns the problems that follow from the rest of s.
func (s *ClusterStatus) Diagnose() (found []Problem) {
	found = append(s.Node.refusals(), s.Node.Time.problems()...)
	for _, d := range s.Node.Databases {
		found = append(found, d.problems()...)
	}
	found = append(found, differingSettings(s.Members)...)
	for _, name := range s.Node.Overridden {
		found = append(found, Problem{CheckSettings, false, fmt.Sprintf("CONFIG SET has overridden the %s in the configuration of %s, also after restarts", name, s.Node.Name),
			fmt.Sprintf("see the value with CONFIG GET %s, and copy it into the configuration if it is to stay; then run CONFIG SET %[1]s %s", name, undoing(name))})
	}
	if s.Node.JobsHeld {
		found = append(found, Problem{CheckWorkers, true, "workers get no more jobs, because there is no space for their results and subtasks",
			"delete results or unwanted jobs, or add memory or disk space"})
	}
	for _, m := range s.Members {
		if m.Dropped != "" {
			found = append(found, Problem{CheckWrites, true,
				fmt.Sprintf("the cluster has lost acknowledged writes, and %s has kept its data from before in %q", m.Name, m.Dropped),
				`a voter has probably run on an older copy of its data directory; restore the jobs that you need from that file with "trivet restore --queue NAME", then run "trivet dropped delete" with its path on ` + m.Name})
		}
		if m.Restored {
			found = append(found, Problem{CheckProducers, true, "all writes are refused, because " + m.Name + " was restored and too few nodes have copied its data",
				"start the other nodes with empty data directories, or wait until they are voters"})
		}
		if m.DiskFull && !m.Stranded {
			found = append(found, Problem{CheckDisks, true, "the node " + m.Name + " has a full disk", "drain queues, free some space, or enlarge it"})
		}
	}
	if hosts := mergeHosts(s.Members, func(m Member) string { return m.SharedHosts }); hosts != "" {
		found = append(found, Problem{CheckWorkers, false, "jobs from " + hosts + " have been slowed at a limit, because they could be a producer's or a worker's",
			`give the workers a user of their own, and name it with "CONFIG SET worker-users NAME" or --worker-users; then producers are refused at the limit, and workers never wait`})
	}
	if hosts := mergeHosts(s.Members, func(m Member) string { return m.UnlistedHosts }); hosts != "" {
		found = append(found, Problem{CheckWorkers, false, "clients at " + hosts + " take jobs as a user who is not in worker-users, so a limit may refuse their retries",
			"if they are workers, add their user, which the nodes' logs name"})
	}
	if primary := s.Node.IgnoredPrimary; primary != "" {
		found = append(found, Problem{CheckStandby, true, fmt.Sprintf("the cluster is not a standby of %s, because it was in use", primary),
			"remove --standby-of, or replace its data with trivet import --follow --replace"})
	}
	if age := s.Node.Feed.ArchiveAge; age != nil && *age > staleArchive {
		found = append(found, Problem{CheckArchive, true, fmt.Sprintf("the archive has fallen behind by %v", time.Duration(*age)*time.Second),
			`start the archiver, or read its log; if it is off for good, run "trivet backup --forget-archive"`})
	}
	if s.NeverBackedUp() {
		found = append(found, Problem{CheckBackup, false, "no backup has been recorded",
			`schedule "trivet backup", or keep an archive with "trivet backup --follow"; replicas do not protect against a mistaken deletion`})
	}
	if names := SharedMachine(s.Members); names != nil {
		found = append(found, Problem{CheckMachines, false, fmt.Sprintf("the voters %s share a machine whose loss would stop the cluster", strings.Join(names, ", ")),
			"that is fine for a trial, but in production give each node its own machine; in the Helm chart, set podAntiAffinityPreset=hard"})
	}
	return found
}

// undoing returns the value of CONFIG SET that returns a setting to the configuration.
func undoing(setting string) string {
	switch setting {
	case fsm.WorkerUsers:
		return `""`
	case fsm.DatabaseMemory, fsm.DatabasePolicy:
		return `"+ DB=" for each database that differs`
	case fsm.QueueLimits:
		return `"+ QUEUE=" for each queue that differs`
	}
	return fsm.Unset
}

// mergeHosts merges a list of each member.
func mergeHosts(members []Member, list func(Member) string) string {
	var hosts []string
	for _, m := range members {
		if list(m) != "" {
			hosts = append(hosts, strings.Split(list(m), ", ")...)
		}
	}
	slices.Sort(hosts)
	return strings.Join(slices.Compact(hosts), ", ")
}

// The alerts TrivetTimeAhead and TrivetTimeSetBack have the same thresholds.
const (
	farAhead      = 5 * time.Second
	recentSetBack = time.Hour
)

func (t TimeStatus) problems() []Problem {
	duration := func(ms int64) time.Duration { return (time.Duration(ms) * time.Millisecond).Round(time.Second) }
	switch {
	case t.AheadMillis > farAhead.Milliseconds():
		return []Problem{{CheckTime, true, fmt.Sprintf("the cluster's time is %v ahead of its machines' clocks, so absolute deadlines pass early", duration(t.AheadMillis)),
			"the leader sets it back within a minute, once the cluster has level 6: finish the upgrade, and remove --max-level"}}
	case t.SetBackMillis > 0 && t.SetBackAge < recentSetBack.Milliseconds():
		return []Problem{{CheckTime, false, fmt.Sprintf("the cluster's time was set back by %v, %v ago", duration(t.SetBackMillis), duration(t.SetBackAge)),
			"check the machines' time synchronization; keys and delayed jobs that were given a long duration while the time was ahead are late by as much"}}
	}
	return nil
}

func (s *Status) refusals() (found []Problem) {
	add := func(why, advice string) {
		found = append(found, Problem{CheckProducers, true, "commands that add data fail, because " + why, advice})
	}
	reasons := s.Refused
	if reasons == nil && s.NewestLevel < 6 && s.PinnedLimit > 0 && s.Pinned > s.PinnedLimit { // such a node gives no reasons
		reasons = []Refusal{RefusedPinned}
	}
	for _, reason := range reasons {
		switch reason {
		case RefusedMaxMemory:
			add("the data has reached maxmemory", "raise it with CONFIG SET maxmemory, or delete data")
		case RefusedPinned:
			add("keys and other pinned data have reached their memory limit", "drain queues, delete keys, or give every node more memory")
		case RefusedDisk:
			add("the disks are full", "drain queues, free some space, or enlarge the volumes")
		case RefusedQueueLimit:
			found = append(found, Problem{CheckProducers, true, "producers are slowed or refused by " + describeFull(s.FullQueues),
				`add workers, stop a runaway producer, or raise the limit with "trivet limit"`})
		default: // of a newer version
			add(fmt.Sprintf("of the limit %q", reason), "see the node's log")
		}
	}
	return found
}

// describeFull names the first few queues.
func describeFull(queues []FullQueue) string {
	const shown = 3
	var names []string
	for _, q := range queues[:min(len(queues), shown)] {
		names = append(names, fmt.Sprintf("%q in database %d", q.Name, q.DB))
	}
	if len(queues) == 1 {
		return "a queue that is at its limit: " + names[0]
	}
	if len(queues) > shown {
		names = append(names, "and more")
	}
	return "queues that are at their limits: " + strings.Join(names, ", ")
}

// NeverBackedUp reports whether the cluster has data of its own, but no archive, and no member knows of a backup.
func (s *ClusterStatus) NeverBackedUp() bool {
	backedUp := s.Node.BackupTime > 0 || slices.ContainsFunc(s.Members, func(m Member) bool { return m.BackupTime > 0 })
	return !backedUp && s.Node.Feed.ArchiveAge == nil && len(s.Node.Keys) > 0 && s.Node.Link == nil
}

// SharedMachine returns the names of two or more voters on one machine without which no majority remains, or nil.
func SharedMachine(members []Member) []string {
	voters, on := 0, map[string][]string{}
	for _, m := range members {
		if m.Voter {
			voters++
			on[m.Machine] = append(on[m.Machine], m.Name)
		}
	}
	for _, m := range members {
		if names := on[m.Machine]; m.Machine != "" && len(names) > 1 && voters-len(names) <= voters/2 {
			return names
		}
	}
	return nil
}
