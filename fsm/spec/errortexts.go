package spec

// errorTexts is the catalogue of trivet's own errors. Those that Redis has too are defined where they are used.
//
// A released text never changes if it is replicated, as replies to writes are, or if any code matches it, since the
// command line must recognize the errors of older nodes. To reword such an error, add a row whose identifier ends with
// one more "+", and reply with that row once a new feature of package level is on. The plain identifier matches every
// wording.
var errorTexts = map[ErrorID]string{
	// Requests that end at a limit, or cannot be carried out.
	"at-limit":         "ERR command ended without effect: …",
	"too-much-work":    "ERR command ended without effect: it would take more work than one command may, see docs/commands.md",
	"work-limit":       "ERR command ended without effect: it would take more than the … steps that the setting work-limit allows",
	"work-memory":      "ERR command ended without effect: it would need more than the … MB of memory that the setting work-memory allows",
	"work-memory+":     `ERR command ended without effect: it would need more than the … MB of memory that the setting work-memory allows. Ask for less at a time, or give the nodes more memory. To move a queue's due jobs in batches, use "trivet run-now QUEUE --due"; to delete jobs, "trivet delete"`,
	"reply-size":       "ERR command ended without effect: its reply would be larger than 128 MB",
	"reply-over-data":  "ERR command ended without effect: its reply would be larger than 128 MB, and than all stored data",
	"throttled":        `ERR command ended without effect: it was not run, because requests like it keep ending at a limit; try again later. For a scheduler, use "trivet run-now QUEUE --due"`,
	"command-fault":    "ERR command ended without effect by a fault of trivet, which the node has logged: please report it",
	"command-fault+":   "ERR command ended without effect because of a bug in trivet, which the node has logged: please report it",
	"entry-skipped":    "ERR this request was left out by an operator, since it ended the nodes that applied it",
	"entry-skipped+":   "ERR this request had no effect: an operator skipped its log entry with --skip-entry",
	"crowded-read":     "ERR the read needs memory that data take",
	"postponed":        "ERR the request has to wait for … bytes in size classes …",
	"held":             "ERR the request would add … jobs and … bytes: …",
	"heavy-read":       "ERR the reply is not a light one",
	"interrupted-read": "ERR the read was interrupted",
	"large-dropped":    "ERR command not carried out: …",
	"large-gone":       "ERR command not carried out: parts of it are missing on the way through the cluster, send it again",
	"large-gone+":      "ERR command not carried out: parts of it were lost while it was replicated. Send it again",
	"large-garbled":    "ERR command not carried out: what has come of it through the cluster are no commands",
	"large-garbled+":   "ERR command not carried out: it was damaged while it was replicated. Send it again, and please report this bug",
	"large-nested":     "ERR a large write cannot be a part of another",
	"large-size":       "ERR command or transaction refused: it has more than … MB",
	"large-memory":     "OOM command or transaction refused: the nodes' memory has space for one of … MB at most",
	"disk-full":        "MISCONF Errors writing to the log: No space left on device. Free some space on the nodes' volumes, and writes resume automatically.",
	"disk-full+":       "MISCONF Errors writing to the log: No space left on device. Free some space on the nodes' volumes, and writes resume automatically. What df still shows as free is reserved for workers and snapshots.",
	"disk-behind":      "MISCONF The disks have no space for this write until the nodes have reclaimed some. Try again, and if it keeps failing, delete data or enlarge the volumes.",
	"disk-limit":       "ERR command ended without effect: it would write more than … MB, half of the disk space that the nodes can spare; change less data at a time, or enlarge the volumes",
	"pinned-memory":    "OOM command not allowed when used memory > the pinned limit: keys and other data that cannot move to disk fill half of the smallest node's memory. Drain queues, delete finished jobs, or give the nodes more memory.",
	"queue-full":       "QUEUEFULL the queue … would exceed its limit of …, so this command or transaction has had no effect. Wait for its workers, or change the limit with \"trivet limit\"",
	"queue-limits":     "ERR there can be at most … queue limits; use patterns",
	"pause-limit":      "ERR at most … keys can be paused, with names of 1 to … bytes",
	"subscriptions":    "OOM this node has no memory for more subscriptions",
	"scripts-full":     "OOM scripts take too much memory: SCRIPT FLUSH forgets them",
	"libraries-full":   "OOM libraries of functions take too much memory: FUNCTION DELETE and FUNCTION FLUSH delete them",

	// A node that cannot serve clients.
	"node-loading":    "LOADING this node is loading its data; try again shortly",
	"node-behind":     "LOADING this node is catching up with the cluster; try again shortly",
	"restored-alone":  "LOADING this node was restored, and waits for others to copy its data",
	"node-not-joined": "LOADING this node, …, has not joined a cluster yet",
	"no-leader":       "LOADING the cluster has had no leader for …, as far as this node knows; it elects one as soon as a majority of the nodes can reach each other",
	"leader-silent":   "LOADING the leader, …, has not answered in time",
	"node-diverged":   "LOADING this node's data is damaged or has diverged from the cluster, and it is getting a fresh copy",
	"node-removed":    "MASTERDOWN This node was removed from the cluster: use another node. Restart this one to rejoin.",
	"users-pending":   "LOADING the users file has not been applied yet; try again shortly",
	"pop-returned":    "LOADING this node could not be reached for a while, and the elements have returned to their key: send the command again",
	"simpledb-level":  "LOADING Some nodes of the cluster do not support simpledb's commands yet: finish the upgrade.",

	// Users who are confined to some databases.
	"database-denied":        "NOPERM No permissions to access database",
	"script-database-denied": "ERR ACL failure in script: No permissions to access database",
	"database-rules-level":   "ERR the rules db=, alldbs and resetdbs need cluster level …: upgrade all nodes, and remove --max-level",

	// DUMP and RESTORE of keys.
	"dump-classic":   "ERR Redis has no encoding for an array, a dictionary or a null of the classic protocol",
	"dump-too-large": "ERR The value is too large once it is decompressed",
	"dump-module":    "ERR Bad data format: the key has metadata of a module, and trivet has no modules",
	"merge-ttl":      "ERR MERGE keeps the key's expiry time, so the TTL must be 0",
	"merge-payload":  "ERR MERGE needs the payload of a stream without entries",

	// Backups, and restoring them.
	"backup-no-replies":     "ERR a backup is a series of replies: use CLIENT REPLY ON",
	"backup-format":         "ERR unknown RDB format: use redis-7.2, redis-7.4, redis-8.8 or valkey-9",
	"restore-not-begun":     "ERR no restore is in progress on this connection: send RAFT RESTORE BEGIN",
	"restore-begun":         "ERR a restore is already in progress on this connection",
	"restore-ended":         "ERR this restore was ended, or another has begun: begin again",
	"restore-unreadable":    "ERR the parts are no state that this version can read: begin again",
	"restore-unreadable+":   "ERR the backup is damaged or from a newer version, and nothing was changed: use another backup, or upgrade the nodes",
	"restore-part-missing":  "ERR a part is missing: begin again",
	"restore-part-missing+": "ERR a part of the data was lost while it was replicated: start the restore again",
	"restore-level":         "ERR there are values that not all nodes of this cluster know, such as hashes with fields that expire: upgrade the nodes, and begin again",
	"restore-has-keys":      "ERR there are keys already: restore into an empty cluster, or with FORCE to replace all that is there",
	"restore-libraries":     "ERR there are function libraries that the backup lacks: delete them, or restore with FORCE",
	"users-exposed":         "ERR the data come from a cluster that needs passwords, and this one needs none: set a password first, or choose whether to take their users",
	"users-level":           "ERR at level … the cluster cannot keep its own users and protected-mode while it loads data with others: upgrade it to level …",
	"restore-following":     "ERR the cluster follows a primary: promote it before you restore a backup",
	"restore-memory":        "ERR the backup does not fit, and nothing was changed: its keys and the … MB of those that are here need more than … MB, half of the smallest node's memory: give the nodes more, or empty the cluster first",
	"restore-memory+":       "ERR the backup does not fit, and nothing was changed: its keys need more than the … MB that the smallest node's memory has for them: give the nodes more",
	"restore-disk":          "ERR the backup does not fit, and nothing was changed: a restore needs … MB of free disk space on each node, and … has … MB",

	// Following a primary, and serving replicas.
	"replication-level": "ERR replication needs cluster level 4: upgrade all nodes, and see trivet status",
	"archive-level":     "ERR an archive needs cluster level 5: upgrade all nodes, and see trivet status",
	"link-host":         "ERR Invalid master host",
	"link-credentials":  "ERR the user name and the password are too long",
	"link-has-keys":     "ERR there are keys already, which the primary's data would replace",
	"link-incomplete":   "ERR the full sync has not finished, so the data are incomplete: wait for it, or force the promotion",
	"link-loading":      "LOADING the cluster is loading the data of its primary",
	"link-stale":        "ERR this session with the primary has ended",
	"link-no-write":     "ERR trivet has no such write",
	"link-bad-note":     "ERR it is malformed, or of a newer version",
	"link-no-job":       "ERR this cluster does not have the job",
	"sync-recovered":    "LOADING the cluster was recovered, so its replication stream restarts; try again shortly",
	"sync-self":         "ERR a cluster cannot follow itself",
	"sync-needs-eof":    "ERR trivet streams a full sync without knowing its size: send REPLCONF capa eof first",
	"sync-backoff":      "LOADING this replica's last full syncs have failed: try again in … s",
	"sync-ended":        "TRYAGAIN the replication stream has just ended",
	"sync-rdb-only":     "ERR PSYNC does not take rdb-only: use SYNC, or RAFT BACKUP RDB",
	"sync-connection":   "ERR this connection cannot be used for replication: open a new one to the Redis port",

	// Other commands.
	"removal-unconfirmed": "ERR not without YES: …",
	"no-audit":            "ERR this node does not compare replicas",
	"no-debugger":         "ERR script debugging is not supported",
	"too-long":            "ERR … is longer than … bytes",
	"tracking-prefixes":   "ERR a client may have … prefixes at most",
	"classic-key":         "ERR a key must be a string or an integer",
	"classic-value":       "ERR a list or dictionary can only be stored with SET or MSET on the classic port",
	"http-empty":          "ERR the command is empty",
	"http-blocking":       "ERR only commands that reply immediately are available over HTTP",

	// Phrases in the errors of package queues, for which the command line puts its flags.
	"name-library":   "name the library too",
	"in-database":    " in database ",
	"delete-parents": `set parents to "delete"`,
	"run-parents":    `set parents to "run"`,
}
