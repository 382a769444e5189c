// Package layouts tells the state machine where each library keeps its waiting jobs, and which expiring keys a job
// depends on. The leader puts these data into the log, so a change needs no new cluster level.
package layouts

import (
	"regexp"
	"slices"

	"github.com/trivetdb/trivet/fsm/layout"
)

// CelerySeparators may stand between the name of a Celery queue and a priority. The first is the default of the option sep.
var CelerySeparators = []string{"\x06\x16", ":", "::", "-", "--", "_", "__", ".", "..", "|", "||", "/", "//", "#", "##", ";", ";;", ",", ",,"}

// All returns the layouts of all libraries. The queues have the names and first keys that package queues shows.
func All() *layout.Set {
	return &layout.Set{
		Queues: slices.Concat(auxiliary, named, celery()),
		Jobs: []layout.Pattern{
			{Prefix: "arq:job:"},                          // the payload
			{Prefix: "huey.", Infix: ".chord:"},           // the state of a chord
			{Prefix: "streaq:", Infix: ":task:previous:"}, // the arguments of a chain's next step
			{Infix: "celery-taskset-meta-", Suffix: ".j"}, // a chord's results,
			{Infix: "celery-taskset-meta-", Suffix: ".s"}, // its size,
			{Infix: "celery-taskset-meta-", Suffix: ".t"}, // and what its tasks have added to that
		},
		Locks: []layout.Pattern{{Suffix: ":lock"}}, // BullMQ
	}
}

// auxiliary are the lists and streams that grow beside a queue. Their names alone rarely tell: a queue may be called "events".
var auxiliary = []layout.Queue{
	beside("$1queues:$2:notify", "$1queues:$2"), // Laravel pushes the job first
	beside("$1:events", "$1:id", "$1:meta"),     // BullMQ
	beside("$1:active", "$1:id", "$1:meta"),
	beside("$1:logs", "$1"),
	beside("$1.pidbox"), // Celery's remote control
	beside("$1.DQ"),     // dramatiq's delayed messages
	beside("rq:results:$1"),
	beside("$1:results:$2", "$1:job:$2"), // RQ with a key prefix
}

// beside returns the layout of an auxiliary key that one of the other keys accompanies.
func beside(key string, others ...string) layout.Queue {
	q := layout.Queue{Name: key, Keys: []string{key}, Auxiliary: true}
	for _, other := range others {
		q.If = append(q.If, layout.Condition{Key: other})
	}
	return q
}

// named are the queues whose keys show the library.
var named = []layout.Queue{
	{Name: "$1", Keys: []string{"huey.redis.$1"}, Sorted: true},
	{Name: "$1", Keys: []string{"rq:queue:$1"}, Data: "rq:job:$id"},
	{Name: "$1:$2", Keys: []string{"$1:queue:$2"}, If: []layout.Condition{{Key: "$1:queues", Member: "$1:queue:$2"}}, Data: "$1:job:$id"}, // RQ with a key prefix
	{Name: "$1", Keys: []string{"asynq:{$1}:pending"}, Data: "asynq:{$1}:t:$id"},
	{Name: "$1", Keys: []string{"saq:$1:queued"}, Data: "$id"},
	{Name: "$1:$2", Keys: []string{"streaq:$1:queues:$2"}},
	{Name: "arq:queue$1", Keys: []string{"arq:queue$1"}, Sorted: true, Data: "arq:job:$id"},
	// BullMQ and Bull
	{Name: "$1", Keys: []string{"$1:wait", "$1:paused", "$1:prioritized"}, Sorted: true, Data: "$1:$id"},
	// bee-queue
	{Name: "$1", Keys: []string{"bq:$1:waiting"}, Hash: "bq:$1:jobs"},
	{Name: "$1", Keys: []string{"$1:waiting"}, Hash: "$1:jobs"},
	// Sidekiq
	{Name: "$1", Keys: []string{"queue:$1"}, If: []layout.Condition{{Key: "queues", Member: "$1"}}},
	{Name: "$1:$2", Keys: []string{"$1:queue:$2"}, If: []layout.Condition{{Key: "$1:queues", Member: "$2"}}},
	{Name: "$1", Keys: []string{"dramatiq:$1"}, Hash: "dramatiq:$1.msgs"},
	// arq with a queue_name
	{Name: "$1", Keys: []string{"$1"}, If: []layout.Condition{{Key: "$1:health-check"}}, Sorted: true, Data: "arq:job:$id"},
}

// celery ends with a layout that matches any key. With another separator than the default, only the queue's
// binding tells whether mail-3 is a priority of mail, or another queue.
func celery() []layout.Queue {
	bound := func(prefix, name string) layout.Queue {
		return layout.Queue{Name: prefix + name, Keys: []string{prefix + name}, Separators: CelerySeparators[1:], If: []layout.Condition{
			{Key: prefix + "_kombu.binding." + name, Member: name + "$s$s" + name},
			{Key: prefix + "_kombu.binding.celery", Member: name + "$s$s" + name},
			{Key: prefix + "_kombu.binding.celery", Member: "celery$s$s" + name},
		}}
	}
	all := []layout.Queue{bound("", "$1")}
	for _, end := range ":}_-./|" { // of a global_keyprefix
		all = append(all, bound("$1"+string(end), "$2"))
	}
	// The hash is that of dramatiq with a namespace.
	return append(all, layout.Queue{Name: "$1", Keys: []string{"$1"}, Separators: CelerySeparators[:1], Hash: "$1.msgs"})
}

// deletedWithJob matches BullMQ's log, Celery's chord, RQ's results and asynq's aggregation.
var deletedWithJob = regexp.MustCompile(`:logs$|celery-taskset-meta-|^rq:results:|:results:[[:xdigit:]-]{32,36}$|^asynq:.*\}:g:.*:[[:xdigit:]-]{36}$`)

// DeletedWithJob reports whether a library deletes a key, however large, when a job ends.
func DeletedWithJob(key string) bool { return deletedWithJob.MatchString(key) }
