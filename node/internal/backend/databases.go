package backend

import (
	"fmt"

	"github.com/trivetdb/trivet/fsm"
)

// A Database describes one that is in use, or has a quota or a policy.
type Database struct {
	DB          int    `json:"db"`
	Keys        int    `json:"keys"`
	Expiring    int    `json:"expiring_keys"`
	Bytes       int64  `json:"bytes"`     // of keys and values, the estimate that the quota limits
	MaxBytes    int64  `json:"max_bytes"` // its quota; 0 for none
	Policy      string `json:"policy"`
	EvictedKeys uint64 `json:"evicted_keys"`     // since the node started
	Full        bool   `json:"full"`             // its producers are refused
	JobsHeld    bool   `json:"jobs_held"`        // its workers wait, since little of its reserve is left
	Absent      bool   `json:"absent,omitempty"` // it has a quota or a policy, but the cluster has fewer databases

	ExpiringHashes int `json:"-"` // hashes with fields that expire, for INFO
}

// Evicts reports whether the database has a policy that deletes keys.
func (d *Database) Evicts() bool { return d.Policy != fsm.NoEviction }

// nearQuota is the part of its quota from which a database that cannot evict is reported. The alert has the same.
const nearQuota = 0.8

func (d *Database) problems() []Problem {
	raise := fmt.Sprintf(`or raise its quota with CONFIG SET db-maxmemory "+ %d=SIZE"`, d.DB)
	switch {
	case d.Absent:
		return []Problem{{CheckDatabases, false, fmt.Sprintf("database %d has a quota or a policy, but does not exist", d.DB),
			fmt.Sprintf("raise the setting databases to at least %d, or correct the number", d.DB+1)}}
	case d.JobsHeld:
		return []Problem{{CheckWorkers, true, fmt.Sprintf("database %d is beyond its quota, and its workers wait for space for their results and subtasks", d.DB),
			"delete results or unwanted jobs there, " + raise}}
	case d.Full:
		return []Problem{{CheckProducers, true, fmt.Sprintf("database %d has reached its quota, so its producers are slowed or refused", d.DB),
			"drain its queues, delete results or finished jobs, " + raise}}
	case d.MaxBytes == 0 && d.Evicts():
		return []Problem{{CheckDatabases, false, fmt.Sprintf("database %d has the policy %s but no quota, so it evicts nothing", d.DB, d.Policy),
			fmt.Sprintf(`give it one with CONFIG SET db-maxmemory "+ %d=SIZE"`, d.DB)}}
	case d.MaxBytes > 0 && !d.Evicts() && float64(d.Bytes) >= nearQuota*float64(d.MaxBytes):
		return []Problem{{CheckDatabases, false, fmt.Sprintf("database %d uses %d %% of its quota", d.DB, 100*d.Bytes/d.MaxBytes),
			"drain its queues, delete results or finished jobs, " + raise}}
	}
	return nil
}
