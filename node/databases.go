package node

import (
	"maps"
	"slices"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/node/internal/replica"
	"github.com/trivetdb/trivet/node/server"
)

// describeDatabases returns the databases that are in use, or have a quota or a policy, in their order.
func describeDatabases(r *replica.Replica) (all []backend.Database) {
	sum, usage := r.Summary(), map[int]fsm.DatabaseUsage{}
	for _, u := range r.Usage() {
		usage[u.DB] = u
	}
	for db := range fsm.Databases {
		_, used := usage[db]
		if !used && (sum.Settings.Quota(db) != nil || sum.Settings.PolicyOf(db) != fsm.NoEviction) {
			usage[db] = fsm.DatabaseUsage{DB: db}
		}
	}
	for _, db := range slices.Sorted(maps.Keys(usage)) {
		u := usage[db]
		reserve, full := sum.Hold.FullDatabases[db]
		d := backend.Database{
			DB: db, Keys: u.Keys, Expiring: u.Expiring, ExpiringHashes: u.ExpiringHashes, Bytes: u.Bytes, EvictedKeys: u.Evicted,
			Policy: sum.Settings.PolicyOf(db), Full: full, JobsHeld: server.HoldsJobs(reserve), Absent: db >= sum.Settings.Databases(),
		}
		if q := sum.Settings.Quota(db); q != nil {
			d.MaxBytes = int64(q.Bytes)
		}
		all = append(all, d)
	}
	return all
}

var (
	keysDesc            = databaseDesc("trivet_keys", "Keys, by database.")
	databaseBytesDesc   = databaseDesc("trivet_database_bytes", "Estimated size of a database's keys and values, which its quota limits.")
	databaseMaxDesc     = databaseDesc("trivet_database_max_bytes", "Quota of a database that has one.")
	databaseEvictsDesc  = databaseDesc("trivet_database_evicts", "1 if a database evicts keys at its quota, and 0 if it has a quota and noeviction.")
	databaseFullDesc    = databaseDesc("trivet_database_full", "1 if a database refuses producers because of its quota.")
	databaseEvictedDesc = databaseDesc("trivet_database_evicted_keys_total", "Keys that a policy has deleted from a database before they expired.")
)

func databaseDesc(name, help string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, []string{"db"}, nil)
}

// databaseCollector describes database 0, and the others that are in use.
func databaseCollector(r *replica.Replica) collector {
	return newCollector(func(out samples) {
		all := describeDatabases(r)
		if len(all) == 0 || all[0].DB != 0 {
			all = append(all, backend.Database{})
		}
		for _, d := range all {
			db := strconv.Itoa(d.DB)
			out.gauge(keysDesc, float64(d.Keys), db)
			out.gauge(databaseBytesDesc, float64(d.Bytes), db)
			out.gauge(databaseFullDesc, truth(d.Full), db)
			out <- prometheus.MustNewConstMetric(databaseEvictedDesc, prometheus.CounterValue, float64(d.EvictedKeys), db)
			if d.MaxBytes > 0 {
				out.gauge(databaseMaxDesc, float64(d.MaxBytes), db)
				out.gauge(databaseEvictsDesc, truth(d.Evicts()), db)
			}
		}
	}, keysDesc, databaseBytesDesc, databaseMaxDesc, databaseEvictsDesc, databaseFullDesc, databaseEvictedDesc)
}
