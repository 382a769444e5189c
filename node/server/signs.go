package server

import (
	"bytes"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/queues"
	"github.com/trivetdb/trivet/node/server/internal/command"
)

// Libraries put a job back on a connection that never pops, and producers may share its host. But what they send gives
// them away. A request with such a sign counts as a worker's: in a full cluster it gets more space, and then waits.

// signBytes is how much of a job is searched. Libraries put their own fields before or after the arguments.
const signBytes = 16 << 10

// hasSign reports whether a command is one that only workers send. Scarce reports whether it is worth reading a job.
func hasSign(r *command.Row, args [][]byte, scarce func() bool) bool {
	switch {
	case len(args) < 3:
	case isWorkersKey(storedKey(r, args)):
		return true
	case r.Pushes || r.Role == spec.AddsEntry:
		job := args[len(args)-1]
		return len(job) > 0 && (job[0] == '{' || job[0] >= 0x80) && scarce() && isReturned(r, job)
	case r.Role == spec.AddsScored: // Sidekiq's failed jobs
		name := args[1][bytes.LastIndexByte(args[1], ':')+1:]
		return string(name) == "retry" || string(name) == "dead"
	case r.Name == "LREM": // SAQ's retry
		return starts(args[1], "saq:") && ends(args[1], ":active")
	case r.RunsLua(): // BullMQ's scripts that take, renew or finish a job have the first key, and SAQ's scheduler the last
		keys, _ := strconv.Atoi(string(args[2]))
		for _, key := range args[3:][:min(max(keys, 0), len(args)-3)] {
			if ends(key, ":stalled") || isWorkersKey(key) || starts(key, "saq:") && ends(key, ":schedule") {
				return true
			}
		}
		job := args[len(args)-1]
		return keys == 1 && starts(job, `{"queue_name":`) && scarce() && bytes.Contains(endOf(job), []byte(`"traceback":"`)) // dramatiq's retry
	}
	return false
}

var dramatiqResult = regexp.MustCompile(`^([0-9a-f]{32}$|dramatiq-results:)`)

// awaitsResult recognises the pops with which producers wait for a result of dramatiq or huey, or for Celery's control replies.
func awaitsResult(r *command.Row, args [][]byte) bool {
	return len(args) > 2 && (r.Name == "BRPOPLPUSH" && bytes.Equal(args[1], args[2]) && dramatiqResult.Match(args[1]) ||
		starts(args[1], "huey.notify.") || ends(args[1], ".reply.celery.pidbox"))
}

// isListResult recognises the transaction in which dramatiq stores a result. Its key is only a hash.
func isListResult(queue []queued) bool {
	return slices.EqualFunc(queue, []string{"DEL", "LPUSH", "PEXPIRE"}, func(q queued, name string) bool {
		return q.row.Name == name && bytes.Equal(q.args[1], queue[0].args[1])
	})
}

func endOf(job []byte) []byte { return job[max(len(job)-signBytes, 0):] }

func starts(key []byte, text string) bool {
	return len(key) >= len(text) && string(key[:len(text)]) == text
}

func ends(key []byte, text string) bool {
	return len(key) >= len(text) && string(key[len(key)-len(text):]) == text
}

// storedKey returns the key that a command may add data to, or nil.
func storedKey(r *command.Row, args [][]byte) []byte {
	if r.Flags&spec.DenyOOM == 0 || r.Group == spec.Generic || r.Keys.First != 1 || len(args) < 3 {
		return nil
	}
	return args[1]
}

// isWorkersKey recognises RQ's record of a worker, and Celery's held jobs, their lock, its control queues and the finished parts of a chord.
func isWorkersKey(key []byte) bool {
	return starts(key, "rq:worker:") || ends(key, "unacked_index") || ends(key, "unacked_mutex") || ends(key, ".pidbox") ||
		ends(key, ".j") && bytes.Contains(key, []byte("celery-taskset-meta-"))
}

// notePool learns from a key that is written to whether the connection is in a worker's pool. Only such a one stores results,
// or marks a job of arq's as running. huey's retry is the same as a new job, but its consumer has one pool for everything.
// So the connection has popped, or stored a result or a delayed job, or was opened for this push or for the due jobs that its scheduler holds.
func (c *sender) notePool(key []byte, args [][]byte) {
	switch {
	case c.pops:
	case isPoolsKey(key, args):
		if c.canBorrow() {
			c.becomeWorker()
		}
	case starts(key, "huey.results.") && starts(args[2], "r:"), starts(key, "huey.r.") && bytes.Contains(key, []byte(".r:")):
		c.revoked = true
	case c.revoked && starts(key, "huey.redis."): // Result.reschedule has revoked the task that this one replaces
		c.revoked, c.signed = false, c.signed || c.canBorrow()
	case starts(key, "huey.redis.") && (c.mayBeSubtask(args) || c.mayHoldHueyJob() || c.srv.opts.Hold().InTransit > 0 || c.mayBeScheduled(args)):
		c.enqueued, c.signed = c.enqueued+1, c.signed || c.besideWorker()
	case (starts(key, "arq:job:") || starts(args[len(args)-1], celeryJob)) && c.srv.judgesSenders() && c.inDoubt(key, args[len(args)-1]):
		c.enqueued, c.signed = c.enqueued+1, c.signed || c.besideWorker()
	}
}

// firstJobs is how many jobs a connection of a worker's pool may add before it shows that it is one.
const firstJobs = 100

// celeryJob is how a job of Celery's begins.
const celeryJob = `{"body": `

// inDoubt reports whether a job could be a worker's, whose library would drop it or exit at a refusal. Exceeding a queue's
// limit does less harm than that. But a full cluster has no space to spare.
func (c *sender) inDoubt(key, job []byte) bool {
	if starts(key, "arq:job:") {
		return isArqCron(key, job) || c.enqueued < firstJobs && !c.srv.scarce()
	}
	// Only protocol 2 of Celery says who has sent a task.
	return starts(job, celeryJob) && !c.srv.scarce() && bytes.Contains(endOf(job), []byte(`"delivery_tag": "`)) && !bytes.Contains(endOf(job), []byte(`"parent_id": `))
}

// mayBeScheduled recognises a task from huey's scheduler, which may reconnect while it holds any number of them.
// An eta in local time can seem to be in the future, but a full cluster cannot admit all delayed tasks.
func (c *sender) mayBeScheduled(args [][]byte) bool {
	if !c.srv.judgesSenders() || !c.besideWorker() {
		return false
	}
	task := args[len(args)-1]
	if starts(task, "\x00") && len(task) > 8 { // a queue with priorities has the time before it
		task = task[8:]
	}
	eta, ok := queues.HueyETA(task)
	return ok && (!c.srv.scarce() || !eta.After(time.Now()))
}

var arqCronID = regexp.MustCompile(`^arq:job:.+:\d{13}$`)

// isArqCron goes by the default ID or name of a cron job.
func isArqCron(key, job []byte) bool {
	return arqCronID.Match(key) || bytes.Contains(job[:min(len(job), 40)], []byte("cron:"))
}

// mayHoldHueyJob reports whether the connection is new enough to be a consumer's that has reconnected. Its threads share it.
// A full cluster lends them space, but a queue that is far beyond its limit does not.
func (c *sender) mayHoldHueyJob() bool {
	return c.enqueued == 0 || c.enqueued < firstJobs && c.srv.limitsQueues() && !c.srv.scarce()
}

// noteScript recognises huey's scheduler, whose connection its tasks use too, and trivet's own actions, which add no new job.
func (c *sender) noteScript(args [][]byte) {
	if len(args) > 3 && starts(args[3], "huey.schedule.") && !starts(args[1], jobActionMark) && c.canBorrow() {
		c.becomeWorker()
	}
	c.signed = c.signed || starts(args[1], jobActionMark) && c.srv.limitsQueues()
	c.signed = c.signed || pausesQueue(args) && c.srv.scarce()
	if len(args) > 3 && ends(args[3], ":repeat") && c.srv.limitsQueues() && !c.srv.scarce() && c.enqueued < firstJobs { // a BullMQ worker may add its schedulers before it starts
		c.enqueued, c.signed = c.enqueued+1, true
	}
}

// pausesQueue recognises the scripts of trivet and BullMQ that pause or resume a queue. A full cluster cannot drain one that stays paused.
func pausesQueue(args [][]byte) bool {
	keys, err := strconv.Atoi(string(args[min(2, len(args)-1)]))
	if err != nil || keys < 1 || keys > len(args)-4 {
		return false
	}
	switch string(args[3+keys]) {
	case "pause", "resume":
		return starts(args[1], jobActionMark)
	case "paused", "resumed":
		return keys >= 3 && ends(args[5], ":meta")
	}
	return false
}

// showsSign reports whether note would take a command for a worker's, and learns nothing. The row may be nil, and the
// arguments incomplete.
func (c *sender) showsSign(r *command.Row, args [][]byte) bool {
	if r == nil {
		return false
	}
	key := storedKey(r, args)
	return c.requeues(r, args) || hasSign(r, args, c.srv.judgesSenders) || isPoolsKey(key, args) || starts(key, "huey.redis.") && c.mayHoldHueyJob() && c.besideWorker()
}

func isPoolsKey(key []byte, args [][]byte) bool {
	switch {
	case starts(key, "huey.results."): // producers keep revocations, locks and their own data there, too
		const uuidBytes = 36
		return len(args[2]) == uuidBytes && args[2][8] == '-'
	case starts(key, "rq:"): // its schedulers exit if a job is refused
		return starts(key, "rq:cron_scheduler") || starts(key, "rq:scheduler_")
	}
	return starts(key, "huey.schedule.") || bytes.Contains(key, []byte("celery-task-meta-")) ||
		starts(key, "arq:in-progress:") || starts(key, "arq:result:") ||
		ends(key, ":health-check") && bytes.Contains(endOf(args[len(args)-1]), []byte(" j_complete="))
}

// isReturned recognises a job that Sidekiq retries or puts back when it stops, one that a Celery task or beat sends, and taskiq's retry.
func isReturned(r *command.Row, job []byte) bool {
	if starts(job, `{"task_id":`) || job[0] != '{' { // taskiq also has binary formats
		return bytes.Contains(job[:min(len(job), 32)], []byte("task_id")) && isTaskiqReturn(job)
	}
	has := func(text string) bool { return bytes.Contains(endOf(job), []byte(text)) }
	return has(`"jid":"`) && (r.Name == "RPUSH" || has(`"failed_at":`)) ||
		has(`"delivery_tag": "`) && (has(`"parent_id": "`) || has(`"celery_beat_task": true`) || has(`"periodic_task_name": "`))
}

// isTaskiqReturn looks for the label of a retry, a schedule or a requeue.
func isTaskiqReturn(job []byte) bool {
	labels, _, _ := bytes.Cut(job[:min(len(job), signBytes)], []byte("kwargs"))
	return bytes.Count(labels, []byte("_retries")) > bytes.Count(labels, []byte("max_retries")) || bytes.Contains(labels, []byte("schedule_id")) ||
		bytes.Contains(labels, []byte("X-Taskiq-requeue"))
}
