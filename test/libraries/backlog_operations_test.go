//go:build libraries

package libraries

import (
	"path/filepath"
	"testing"
)

// A backlogLibrary is a library's driver and its operations. They run in order on the same servers,
// so one that leaves jobs behind comes before one that needs them.
type backlogLibrary struct {
	name       string
	install    func(t *testing.T) (command, env []string)
	operations []operation
}

func (l backlogLibrary) driver(t *testing.T) *driver {
	command, env := l.install(t)
	return &driver{library: l.name, command: command, env: env, templates: map[backlog]*jobTemplate{}}
}

var backlogLibraries = []backlogLibrary{
	hueyBacklog, rqBacklog, celeryBacklog, bullmqBacklog, bullBacklog, beeQueueBacklog, asynqBacklog, sidekiqBacklog,
	dramatiqBacklog, arqBacklog, saqBacklog, streaqBacklog, taskiqBacklog, laravelBacklog, redissonBacklog,
}

var backlogCases = []struct {
	name      string
	library   backlogLibrary
	operation operation
	jobs      int
}{
	{"huey-due-backlog", hueyBacklog, hueyScheduler, 120_000},
	{"delayed-migration", laravelBacklog, laravelPop, 100_000},
	{"bullmq-keep-count", bullmqBacklog, bullmqKeepCount, 100_000},
	{"bull-priority-backlog", bullBacklog, bullPriority, 30_000},
	{"bullmq-wide-flow", bullmqBacklog, bullmqFlow, 2000},
	{"purge-large-queue", rqBacklog, rqEmpty, 300_000},
	{"refused-multi-forgets-script", bullmqBacklog, operation{step: "flows_after_wide_flow"}, 20_000},
	{"script-load-when-full", rqBacklog, operation{step: "empty_when_full", backlog: rqQueued, from: rqQueued.key, deletes: true}, 100_000},
}

var (
	hueyWaiting   = backlog{"waiting", "huey.redis.q"}
	hueyDue       = backlog{"due", "huey.schedule.q"}
	hueyScheduler = operation{step: "read_schedule", backlog: hueyDue, from: hueyDue.key}
	hueyBacklog   = backlogLibrary{"huey", pythonDriver("huey"), []operation{
		hueyScheduler,
		{step: "flush", backlog: hueyWaiting, from: hueyWaiting.key},
		{step: "map_tasks", to: hueyWaiting.key, batched: true},
	}}
)

var (
	rqQueued  = backlog{"queued", "rq:queue:q"}
	rqDue     = backlog{"due", "rq:scheduled:q"}
	rqFailed  = backlog{"failed", "rq:failed:q"}
	rqEmpty   = operation{step: "empty", backlog: rqQueued, from: rqQueued.key, deletes: true}
	rqBacklog = backlogLibrary{"rq", pythonDriver("rq"), []operation{
		{step: "enqueue_many", to: rqQueued.key, most: 100_000},
		rqEmpty,
		{step: "scheduler", backlog: rqDue, from: rqDue.key, to: rqQueued.key, batched: true},
		{step: "requeue_all", backlog: rqFailed, from: rqFailed.key, to: rqQueued.key, batched: true},
		{step: "cleanup", backlog: rqFailed, from: rqFailed.key},
	}}
)

var (
	celeryWaiting = backlog{"waiting", "celery"}
	celeryUnacked = backlog{"unacked", "unacked_index"}
	celeryBacklog = backlogLibrary{"celery", pythonDriver("celery"), []operation{
		{step: "send_group", to: celeryWaiting.key, batched: true},
		{step: "purge", backlog: celeryWaiting, from: celeryWaiting.key},
		{step: "restore_visible", backlog: celeryUnacked, from: celeryUnacked.key, to: celeryWaiting.key, batched: true},
	}}
)

// BullMQ and Bull name their keys alike.
var (
	bullWaiting   = backlog{"waiting", "bull:q:wait"}
	bullDue       = backlog{"due", "bull:q:delayed"}
	bullCompleted = backlog{"completed", "bull:q:completed"}
	bullFailed    = backlog{"failed", "bull:q:failed"}

	bullmqFlow      = operation{step: "flow", to: bullWaiting.key, most: 100_000}
	bullmqKeepCount = operation{step: "keep_count", backlog: bullCompleted, from: bullCompleted.key, keeps: 100, deletes: true}
	bullmqBacklog   = backlogLibrary{"bullmq", nodeDriver("bullmq"), []operation{
		bullmqFlow,
		{step: "add_bulk", to: bullWaiting.key, most: 100_000},
		{step: "clean_waiting", backlog: bullWaiting, from: bullWaiting.key, deletes: true, batched: true},
		{step: "drain", backlog: bullWaiting, from: bullWaiting.key, deletes: true},
		{step: "scheduler", backlog: bullDue, from: bullDue.key, batched: true},
		{step: "clean", backlog: bullCompleted, from: bullCompleted.key, deletes: true, batched: true},
		bullmqKeepCount,
		{step: "retry_jobs", backlog: bullFailed, from: bullFailed.key, to: bullWaiting.key, batched: true},
		{step: "obliterate", backlog: bullFailed, from: bullFailed.key, deletes: true, batched: true},
	}}

	// Each of 1,000 due jobs is inserted by a search of the whole queue.
	bullPriority = operation{step: "promote_with_priority", backlog: backlog{"prioritized", bullWaiting.key}, from: bullDue.key, to: bullWaiting.key}
	bullBacklog  = backlogLibrary{"bull", nodeDriver("bull"), []operation{
		{step: "add_bulk", to: bullWaiting.key, most: 100_000},
		{step: "empty", backlog: bullWaiting, from: bullWaiting.key, deletes: true},
		bullPriority,
		{step: "clean_waiting", backlog: bullWaiting, from: bullWaiting.key, deletes: true},
		{step: "scheduler", backlog: bullDue, from: bullDue.key, to: bullWaiting.key, batched: true},
		{step: "keep_count", backlog: bullCompleted, from: bullCompleted.key, keeps: 100, deletes: true},
		{step: "clean", backlog: bullCompleted, from: bullCompleted.key, deletes: true},
		{step: "retry_jobs", backlog: bullFailed, from: bullFailed.key, to: bullWaiting.key, batched: true},
		{step: "obliterate", backlog: bullFailed, from: bullFailed.key, deletes: true, batched: true},
	}}
)

var (
	beeWaiting      = backlog{"waiting", "bq:q:waiting"}
	beeDue          = backlog{"due", "bq:q:delayed"}
	beeStalled      = backlog{"stalled", "bq:q:active"}
	beeQueueBacklog = backlogLibrary{"bee-queue", nodeDriver("bee-queue"), []operation{
		{step: "save_all", to: beeWaiting.key, most: 100_000},
		{step: "scheduler", backlog: beeDue, from: beeDue.key, to: beeWaiting.key},
		{step: "destroy", backlog: beeWaiting, from: beeWaiting.key},
		{step: "check_stalled", backlog: beeStalled, from: beeStalled.key, to: beeWaiting.key, most: 10_000},
	}}
)

var (
	asynqPending   = backlog{"pending", "asynq:{q}:pending"}
	asynqDue       = backlog{"due", "asynq:{q}:scheduled"}
	asynqRetry     = backlog{"retry", "asynq:{q}:retry"}
	asynqCompleted = backlog{"completed", "asynq:{q}:completed"}
	asynqBacklog   = backlogLibrary{"asynq", asynqDriver, []operation{
		{step: "run_all_retry", backlog: asynqRetry, from: asynqRetry.key, to: asynqPending.key},
		{step: "delete_all_pending", backlog: asynqPending, from: asynqPending.key, deletes: true},
		{step: "archive_all_pending", backlog: asynqPending, from: asynqPending.key},
		{step: "scheduler", backlog: asynqDue, from: asynqDue.key, to: asynqPending.key, batched: true},
		{step: "delete_queue", backlog: asynqDue, from: asynqDue.key, deletes: true},
		{step: "janitor", backlog: asynqCompleted, from: asynqCompleted.key, deletes: true, batched: true},
	}}
)

var (
	sidekiqWaiting = backlog{"waiting", "queue:default"}
	sidekiqDue     = backlog{"due", "schedule"}
	sidekiqRetry   = backlog{"retrying", "retry"}
	sidekiqDead    = backlog{"dead", "dead"}
	sidekiqBacklog = backlogLibrary{"sidekiq", sidekiqDriver, []operation{
		{step: "push_bulk", to: sidekiqWaiting.key},
		{step: "clear", backlog: sidekiqWaiting, from: sidekiqWaiting.key},
		{step: "push_bulk_at", to: sidekiqDue.key},
		{step: "scheduler", backlog: sidekiqDue, from: sidekiqDue.key, to: sidekiqWaiting.key, batched: true},
		{step: "retry_all", backlog: sidekiqRetry, from: sidekiqRetry.key, to: sidekiqWaiting.key, batched: true},
		{step: "trim_dead", backlog: sidekiqDead, from: sidekiqDead.key, keeps: 99},
	}}
)

var (
	dramatiqWaiting   = backlog{"waiting", "dramatiq:default"}
	dramatiqAbandoned = backlog{"abandoned", "dramatiq:__acks__.gone.default"}
	dramatiqDead      = backlog{"dead", "dramatiq:default.XQ"}
	dramatiqBacklog   = backlogLibrary{"dramatiq", pythonDriver("dramatiq"), []operation{
		{step: "run_group", to: dramatiqWaiting.key, batched: true},
		{step: "requeue_abandoned", backlog: dramatiqAbandoned, from: dramatiqAbandoned.key, to: dramatiqWaiting.key, extra: 1},
		{step: "flush", backlog: dramatiqWaiting, from: dramatiqWaiting.key},
		{step: "expire_dead", backlog: dramatiqDead, from: dramatiqDead.key},
	}}
)

var (
	arqDue     = backlog{"due", "arq:queue"}
	arqBacklog = backlogLibrary{"arq", pythonDriver("arq"), []operation{
		{step: "work", backlog: arqDue, from: arqDue.key, batched: true},
	}}
)

var saqBacklog = backlogLibrary{"saq", pythonDriver("saq"), []operation{
	{step: "schedule", backlog: backlog{"due", "saq:q:incomplete"}, to: "saq:q:queued"},
}}

var (
	streaqDue     = backlog{"due", "streaq:default:queues:delayed:normal"}
	streaqBacklog = backlogLibrary{"streaq", pythonDriver("streaq"), []operation{
		{step: "enqueue_many", to: "streaq:default:queues:normal", most: 10_000},
		{step: "scheduler", backlog: streaqDue, from: streaqDue.key, to: "streaq:default:queues:normal"},
	}}
)

var (
	taskiqWaiting = backlog{"waiting", "taskiq"}
	taskiqBacklog = backlogLibrary{"taskiq", pythonDriver("taskiq"), []operation{
		{step: "get_schedules", backlog: backlog{"due", "schedule:time:2020-01-01T00:00"}, most: 100_000},
		{step: "trim", backlog: taskiqWaiting, from: taskiqWaiting.key, keeps: 100},
	}}
)

var (
	laravelWaiting = backlog{"waiting", "queues:default"}
	laravelDue     = backlog{"due", "queues:default:delayed"}
	laravelPop     = operation{step: "pop", backlog: laravelDue, from: laravelDue.key, to: laravelWaiting.key, extra: -1}
	laravelBacklog = backlogLibrary{"laravel", laravelDriver, []operation{
		{step: "bulk", to: laravelWaiting.key, most: 100_000},
		laravelPop,
		{step: "clear", backlog: laravelWaiting, from: laravelWaiting.key},
	}}
)

var (
	redissonDelayed   = backlog{"delayed", "redisson_delay_queue_timeout:{q}"}
	redissonDue       = backlog{"due", redissonDelayed.key}
	redissonExecutor  = "{e:org.redisson.executor.RemoteExecutorService}"
	redissonScheduled = backlog{"scheduled", redissonExecutor + ":tasks"}
	redissonBacklog   = backlogLibrary{"redisson", redissonDriver, []operation{
		{step: "add_all", to: "q"},
		{step: "contains", backlog: redissonDelayed, most: 100_000},
		{step: "clear", backlog: redissonDelayed, from: redissonDelayed.key},
		{step: "transfer", backlog: redissonDue, from: redissonDue.key, to: "q", batched: true},
		{step: "scheduler", backlog: redissonScheduled, to: redissonExecutor, extra: -1, batched: true},
	}}
)

func pythonDriver(name string) func(*testing.T) (command, env []string) {
	return func(t *testing.T) ([]string, []string) {
		tools := python(name)(t, url)
		return []string{tools.bin("python"), tools.file("backlog.py")}, tools.env
	}
}

func nodeDriver(name string) func(*testing.T) (command, env []string) {
	return func(t *testing.T) ([]string, []string) {
		tools := node(name)(t, url)
		return []string{"node", tools.file("backlog.js")}, tools.env
	}
}

func asynqDriver(t *testing.T) ([]string, []string) {
	program := filepath.Join(t.TempDir(), "backlog")
	command(t, "asynq", "go", "build", "-o", program, "./backlog")
	return []string{program}, nil
}

func sidekiqDriver(t *testing.T) ([]string, []string) {
	return []string{"ruby", sidekiq.install(t, url).file("backlog.rb")}, nil
}

// laravelDriver needs Debian's php-cli, php-redis and php-laravel-framework.
func laravelDriver(t *testing.T) ([]string, []string) {
	return []string{"php", "-d", "memory_limit=-1", absolute(t, "laravel/backlog.php")}, []string{"REDIS_CLIENT=phpredis"}
}

// redissonDriver needs Java 25 and Maven 3.10.
func redissonDriver(t *testing.T) ([]string, []string) {
	pom, classes := absolute(t, "redisson/pom.xml"), t.TempDir()
	jars := filepath.Join(cached(t, "redisson", []string{pom}, func(dir string) {
		command(t, dir, "mvn", "-q", "-B", "-f", pom, "enforcer:enforce", "dependency:copy-dependencies", "-DoutputDirectory="+dir)
	}), "*")
	command(t, "redisson", "javac", "--release", "25", "-d", classes, "-cp", jars, "Backlog.java")
	// Without the optimizing compiler, which would compete with the servers for CPU.
	return []string{"java", "-XX:TieredStopAtLevel=1", "-cp", classes + ":" + jars, "Backlog"}, nil
}
