//go:build servers

package jobs

import (
	"fmt"
	"strings"

	"github.com/trivetdb/trivet/node/queues"
)

// A layout says how a library stores its jobs. In its texts, QUEUE stands for a queue's name and
// JOB for a job's ID. test/libraries checks the layouts against the libraries themselves.
type layout struct {
	library, name string
	register      string                  // the command that makes a queue known
	add           map[queues.State]string // the command that puts a job into a state
	data          string                  // the command that stores a job, if the states only have its ID
	can           string                  // the commands that it supports
}

const (
	sidekiqJob = `{"queue":"QUEUE","class":"Pay","args":[12345678901234567890,"<é>"],"jid":"JOB"}`
	celeryJob  = `{"body":"e30=","n":1.50,"properties":{"delivery_info":{"routing_key":"QUEUE","exchange":""}},"headers":{"id":"JOB"}}`
	taskiqJob  = `{"task_id":"JOB","task_name":"pay","labels":{"queue_name":"taskiq:QUEUE"},"args":[1e400]}`
	hueyJob    = "\x80\x05\x8c\rhuey.registry\x8c\x07MessageJOB"

	onIDs   = "retry run-now delete-failed delete-delayed purge pause resume"
	onWhole = "purge move pause resume"
)

func states(waiting, delayed, failed string) map[queues.State]string {
	return map[queues.State]string{queues.Waiting: waiting, queues.Delayed: delayed, queues.Failed: failed}
}

func bullMQLayout(version string) layout {
	return layout{
		"bullmq", "bull:QUEUE", "HSET bull:QUEUE:meta version bullmq:" + version,
		states("LPUSH bull:QUEUE:wait JOB", "ZADD bull:QUEUE:delayed 9e15 JOB", "ZADD bull:QUEUE:failed 1 JOB"), "HSET bull:QUEUE:JOB name pay", onIDs,
	}
}

var layouts = map[string]layout{
	"bullmq5": bullMQLayout("5.81.6"),
	"bullmq6": bullMQLayout("6.7.0"),
	"rq": {
		"rq", "QUEUE", "SADD rq:queues rq:queue:QUEUE",
		states("RPUSH rq:queue:QUEUE JOB", "ZADD rq:scheduled:QUEUE 9e9 JOB", "ZADD rq:failed:QUEUE 9e9 JOB"), "HSET rq:job:JOB origin QUEUE", onIDs,
	},
	"asynq": {
		"asynq", "QUEUE", "SADD asynq:queues QUEUE",
		states("LPUSH asynq:{QUEUE}:pending JOB", "ZADD asynq:{QUEUE}:scheduled 9e9 JOB", "ZADD asynq:{QUEUE}:archived 1 JOB"),
		"HSET asynq:{QUEUE}:t:JOB state PART", onIDs,
	},
	"sidekiq": {
		"sidekiq", "QUEUE", "SADD queues QUEUE",
		states("LPUSH queue:QUEUE "+sidekiqJob, "ZADD schedule 9e9 "+sidekiqJob, "ZADD dead 1 "+sidekiqJob), "", "retry run-now delete-failed delete-delayed " + onWhole,
	},
	"leases": {
		"leases", "QUEUE", "QUEUE TAKE 1 QUEUE LEASE 1000",
		states("LPUSH QUEUE JOB", "QUEUE ADD QUEUE JOB DELAY 9000000", "LPUSH QUEUE:dead JOB"), "", "retry run-now delete-failed delete-delayed " + onWhole,
	},
	"celery":        {"celery", "QUEUE", "SADD _kombu.binding.QUEUE QUEUE\x06\x16\x06\x16QUEUE", states("LPUSH QUEUE "+celeryJob, "", ""), "", onWhole},
	"huey":          {"huey", "QUEUE", "", states("LPUSH huey.redis.QUEUE "+hueyJob, "ZADD huey.schedule.QUEUE 9e9 "+hueyJob, ""), "", "run-now delete-delayed " + onWhole},
	"taskiq":        {"taskiq", "taskiq:QUEUE", "", states("LPUSH taskiq:QUEUE "+taskiqJob, "", ""), "", onWhole},
	"taskiq stream": {"taskiq", "taskiq:QUEUE", "", states("XADD taskiq:QUEUE * data "+taskiqJob, "", ""), "", onWhole},
	"list":          {"list", "QUEUE", "", states("RPUSH QUEUE JOB", "", ""), "", onWhole},
	"stream":        {"stream", "QUEUE", "", states("XADD QUEUE * id JOB n 1", "", ""), "", onWhole},
	"bull":          {"bull", "bull:QUEUE", "SET bull:QUEUE:id 1", states("LPUSH bull:QUEUE:wait JOB", "", "ZADD bull:QUEUE:failed 1 JOB"), "", "pause resume"},
	"bee-queue":     {"bee-queue", "QUEUE", "", states("LPUSH bq:QUEUE:waiting JOB", "ZADD bq:QUEUE:delayed 9e12 JOB", ""), "", "pause resume"},
	"dramatiq":      {"dramatiq", "QUEUE", "", states("RPUSH dramatiq:QUEUE JOB", "", "ZADD dramatiq:QUEUE.XQ 1 JOB"), "HSET dramatiq:QUEUE.XQ.msgs JOB {}", "retry delete-failed pause resume"},
	"arq":           {"arq", "QUEUE", "SET QUEUE:health-check j_complete=0", states("ZADD QUEUE 1 JOB", "", ""), "", ""},
	"saq":           {"saq", "QUEUE", "", states("RPUSH saq:QUEUE:queued JOB", "", ""), "", "pause resume"},
	"streaq":        {"streaq", "QUEUE:normal", "", states("XADD streaq:QUEUE:queues:normal * task_id JOB", "", ""), "", "pause resume"},
}

// fill returns the words of one of a layout's commands. The first one is never a placeholder.
func fill(command, queue, job string) []any {
	words := strings.Split(command, " ")
	args := []any{words[0]}
	for _, word := range words[1:] {
		args = append(args, strings.ReplaceAll(strings.ReplaceAll(word, "QUEUE", queue), "JOB", job))
	}
	return args
}

// key returns where a queue has the jobs of a state.
func (l layout) key(queue string, s queues.State) string {
	args := fill(l.add[s], queue, "")
	if args[0] == "QUEUE" {
		return queue + " (delayed)"
	}
	return args[1].(string)
}

func (l layout) nameOf(queue string) string { return strings.ReplaceAll(l.name, "QUEUE", queue) }

// seed returns the commands that give a queue n jobs in a state.
func (l layout) seed(queue string, s queues.State, n int) (commands [][]any) {
	if l.add[s] == "" {
		return nil
	}
	key := l.key(queue, s)
	for i := range n {
		id := fmt.Sprintf("job-%s-%s-%d", queue, s, i)
		commands = append(commands, fill(l.add[s], queue, id))
		if l.data != "" {
			commands = append(commands, fill(strings.Replace(l.data, "PART", key[strings.LastIndexByte(key, ':')+1:], 1), queue, id))
		}
	}
	return commands
}
