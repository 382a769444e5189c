package settings

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// WorkerUsers is the setting that names the users of workers. Only the nodes read it.
const WorkerUsers = "worker-users"

func parseWorkerUsers(text string) (string, error) {
	const most = 16 << 10
	if len(text) > most {
		return "", errors.New("the list of users is longer than 16 KiB")
	}
	if strings.Contains(text, ",") {
		return "", errors.New("separate the names of users by spaces, and not by commas")
	}
	return strings.Join(strings.Fields(text), " "), nil
}

// WorkerHosts is the setting with the IP addresses that have taken jobs, and when each was last seen, from level 5 on.
// It is replicated, since a job outlasts the node that its worker took it from.
const WorkerHosts = "worker-hosts"

// These numbers decide what the setting holds, so others need a new level.
const (
	// WorkerMemory is how many milliseconds a host counts as a worker's after it was last seen as one.
	WorkerMemory   = 60 * 60 * 1000
	maxWorkerHosts = 2000
	maxHostLength  = 64
)

func readWorkers(text string) map[string]int64 {
	seen := map[string]int64{}
	for pair := range strings.FieldsSeq(text) {
		at, host, _ := strings.Cut(pair, "=")
		seen[host], _ = strconv.ParseInt(at, 10, 64)
	}
	return seen
}

// WorkerSeen returns when a host was last seen as a worker's, in milliseconds since 1970, or 0.
func (s *Settings) WorkerSeen(host string) int64 { return s.workers[host] }

// WithWorkers returns a copy in which the hosts were seen now. It forgets the oldest.
func WithWorkers(s *Settings, hosts [][]byte, now int64) *Settings {
	seen := readWorkers(s.values[WorkerHosts])
	for _, host := range hosts {
		if len(host) <= maxHostLength && !strings.ContainsFunc(string(host), func(r rune) bool { return r <= ' ' || r > '~' }) {
			seen[string(host)] = now
		}
	}
	newest := slices.SortedFunc(maps.Keys(seen), func(a, b string) int { return cmp.Or(cmp.Compare(seen[b], seen[a]), cmp.Compare(a, b)) })
	var text []byte
	for _, host := range newest[:min(len(newest), maxWorkerHosts)] {
		if now-seen[host] < WorkerMemory {
			text = append(strconv.AppendInt(text, seen[host], 10), "="+host+" "...)
		}
	}
	return With(s, [][]byte{[]byte(WorkerHosts), text})
}
