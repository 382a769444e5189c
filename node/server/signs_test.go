package server

import (
	"fmt"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm"
)

func TestWhoPassesQueueLimit(t *testing.T) {
	for lines, passes := range map[string]bool{
		"HSET rq:cron_scheduler:a pid 1\r\nLPUSH q job":                                                    true,
		"HSET rq:scheduler_instance:a birth 1\r\nLPUSH q job":                                              true,
		"ZADD rq:scheduler:scheduled_jobs 1 a\r\nLPUSH q job":                                              false,
		`LPUSH q '{"headers": {"celery_beat_task": true}, "delivery_tag": "a"}'`:                           true,
		`LPUSH q '{"headers": {"parent_id": null}, "delivery_tag": "a"}'`:                                  false,
		"HSET huey.results.a 3f2b8c1e-7a4d-4e0b-9c55-0d6a1b2c3d4e 1\r\nLPUSH q job":                        true,
		"HSET huey.results.a r:3f2b8c1e-7a4d-4e0b-9c55-0d6a1b2c3d4e 1\r\nLPUSH q job":                      false,
		"ZREM schedule a\r\nLPUSH q a\r\nPING\r\nLPUSH q job":                                              false,
		`LPUSH q '{"jid":"a","failed_at":1}'`:                                                              true,
		"EVAL return 1 huey.schedule.a\r\nLPUSH q job":                                                     true,
		"RPOP huey.redis.a\r\nLPUSH q job":                                                                 true,
		`LPUSH q '{"body": "", "headers": {}, "delivery_tag": "a"}'`:                                       false,
		"RPOP other\r\n" + `LPUSH q '{"body": "", "headers": {}, "delivery_tag": "a"}'`:                    true,
		`LPUSH q "\x86\xa7task_id\xabmax_retries"`:                                                         false,
		`LPUSH q "\x86\xa7task_id\xabmax_retries\xa8_retries"`:                                             true,
		"RPOP other\r\nLPUSH q job":                                                                        false,
		`EVAL "return redis.call('RPUSH',KEYS[2],1)" 2 saq:a:schedule q`:                                   true,
		"MULTI\r\nLREM saq:a:active 1 job\r\nRPUSH q job\r\nEXEC":                                          true,
		`LPUSH q '{"task_id": "a", "labels": {"schedule_id": "b"}}'`:                                       true,
		`LPUSH q '{"task_id": "a", "labels": {"X-Taskiq-requeue": "1"}}'`:                                  true,
		`EVAL "return redis.call('RPUSH',KEYS[2],1)" 2 bull:a:repeat q`:                                    true,
		"BRPOPLPUSH " + strings.Repeat("production:monitoring:sites-to-check ", 2) + "0.01\r\nLPUSH q job": true,
		"BRPOP other 0.01\r\nLPUSH q job":                                                                  true,
		"BRPOPLPUSH " + strings.Repeat(strings.Repeat("f", 32)+" ", 2) + "0.01\r\nLPUSH q job":             false,
		"BLPOP huey.notify.a.id 0.01\r\nLPUSH q job":                                                       false,
		"BRPOP id.reply.celery.pidbox 0.01\r\nLPUSH q job":                                                 false,
		"COPY huey.schedule.a old\r\nLPUSH q job":                                                          false,
	} {
		w := dial(t, start(t, Options{}).redis)
		w.value("RPUSH q a b c")
		w.value("CONFIG SET " + fsm.QueueLimits + " q=1")
		if v, _ := timed(w, lines, strings.Count(lines, "\n")+1); v.IsError() == passes {
			t.Errorf("%q: %v", lines, v)
		}
	}
}

func TestClientListFollowsSources(t *testing.T) {
	w := dial(t, start(t, Options{}).redis)
	for _, keys := range []string{"replies", "high low"} {
		w.value("BRPOP " + keys + " 0.001")
		if line := w.value("CLIENT INFO").Str; !strings.Contains(line, " takes-from="+strings.ReplaceAll(keys, " ", ",")+" ") {
			t.Errorf("after a pop from %s: %s", keys, line)
		}
	}
}

// RQ's requests may each use another connection. Only the job that was removed passes, or one that has run.
func TestRQRequeues(t *testing.T) {
	f := start(t, Options{})
	timed(dial(t, f.redis), "RPUSH q a b c\r\nCONFIG SET queue-limits q=1\r\nZREM rq:scheduled:q removed", 3)
	for job, passes := range map[string]bool{`removed last_heartbeat ""`: true, `new last_heartbeat ""`: false, "failed last_heartbeat 1": true} {
		if v, _ := timed(dial(t, f.redis), "MULTI\r\nHSET rq:job:"+job+"\r\nRPUSH q id\r\nEXEC", 4); v.IsError() == passes {
			t.Errorf("%s: %v", job, v)
		}
	}
}

func TestHueyReconnectsAtQueueLimit(t *testing.T) {
	f := start(t, Options{})
	timed(dial(t, f.redis), "RPOP huey.redis.a\r\nCONFIG SET queue-limits a=1", 2)
	w := dial(t, f.redis)
	for i := range 102 {
		if v := w.value("LPUSH huey.redis.a task"); v.IsError() != (i >= 100) {
			t.Fatalf("task %d: %v", i, v)
		}
	}
	const head = `\x80\x05\x8c\rhuey.registry\x94\x8c\x07Message\x94\x93\x94(\x8c\x02id\x94\x8c\x01f\x94`
	const date = `\x8c\x08datetime\x94\x8c\x08datetime\x94\x93\x94C\n\x07\xe4\x01\x02\x03\x04\x05\x00\x00\x00\x94\x85\x94R\x94`
	for task, scheduled := range map[string]bool{head + date: true, head + `NK\x00K\x00N` + date: false, head: false} {
		if v := w.value(`LPUSH huey.redis.a "` + task + `"`); v.IsError() == scheduled {
			t.Errorf("%s: %v", task, v)
		}
	}
}

func TestHueyReschedulesAtQueueLimit(t *testing.T) {
	w := dial(t, start(t, Options{}).redis)
	timed(w, "LPUSH huey.redis.a 1 2 3\r\nCONFIG SET queue-limits a=1", 2)
	for _, revocation := range []string{"HSET huey.results.a r:id 1", "SET huey.r.a.r:id 1"} {
		w.value(revocation)
		for i := range 2 {
			if v := w.value("LPUSH huey.redis.a task"); v.IsError() != (i > 0) {
				t.Errorf("task %d after %s: %v", i, revocation, v)
			}
		}
	}
}

func TestArqCronPassesQueueLimit(t *testing.T) {
	f := start(t, Options{})
	timed(dial(t, f.redis), "ZADD arq:queue 1 a 1 b 1 c\r\nPSETEX arq:queue:health-check 9000 'now j_complete=0'\r\nCONFIG SET queue-limits *=1", 3)
	w := dial(t, f.redis)
	for i := range firstJobs {
		if v, _ := timed(w, fmt.Sprintf("MULTI\r\nPSETEX arq:job:%d 9000 job\r\nZADD arq:queue 1 %[1]d\r\nEXEC", i), 4); v.IsError() {
			t.Fatalf("job %d: %v", i, v)
		}
	}
	for job, passes := range map[string]bool{"tick:1798761600123 9000 job": true, "f3a1 9000 f=cron:tick": true, "f3a2 9000 job": false} {
		if v, _ := timed(w, "MULTI\r\nPSETEX arq:job:"+job+"\r\nZADD arq:queue 1 "+job[:4]+"\r\nEXEC", 4); v.IsError() == passes {
			t.Errorf("%s: %v", job, v)
		}
	}
}

func TestWorkerIsKnownWhileItsRecordIsWritten(t *testing.T) {
	empty := start(t, Options{}).settings.Load
	w := newWorkerHosts(nil, empty)
	w.touch("process")
	if len(w.due()) != 1 || !w.has("process") {
		t.Error("it is forgotten before the settings have it")
	}
}
