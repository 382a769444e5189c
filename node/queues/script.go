package queues

import (
	"cmp"
	_ "embed"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"
)

// A script is the prelude, a library's part, and the loop over the jobs.
var (
	//go:embed lua/prelude.lua
	preludeLua string
	//go:embed lua/main.lua
	mainLua string
	//go:embed lua/plain.lua
	plainLua string
	//go:embed lua/bullmq.lua
	bullMQLua string
	//go:embed lua/rq.lua
	rqLua string
	//go:embed lua/asynq.lua
	asynqLua string
	//go:embed lua/dramatiq.lua
	dramatiqLua string
	//go:embed lua/laravel.lua
	laravelLua string
	//go:embed lua/celery.lua
	celeryLua string
)

// A push says where lua/plain.lua puts a job that it has removed.
type push struct {
	key     string
	command string // LPUSH, RPUSH or ZADD; an entry of a stream is always added with XADD
	body    string // what to push; "" for the job as it is

	register []string // a set and the member to add to it, or nil; for ZADD, the score and a prefix
}

// An outcome is what became of one job. The zero value means that it was gone.
type outcome struct {
	done    bool
	refusal string
}

// errNoReply marks the failure of a script that may have run.
var errNoReply = errors.New("no reply")

// auditedIDs is how many IDs of a step appear in the node's log.
const auditedIDs = 10

// evaluate runs the script on some jobs, and returns their outcomes. If the script stops at an
// error, the outcomes are those of the jobs before it, and the other jobs are unchanged.
// lua/prelude.lua describes the arguments and the reply.
func (x *execution) evaluate(c *client, jobs []element) ([]outcome, error) {
	q, r := &x.queue, x.request
	key, to := q.Key, ""
	if len(jobs) > 0 {
		key = cmp.Or(x.place[jobs[0].after.source].key, key)
	}
	if r.To != nil {
		to = r.To.Key
	}
	script, mode := preludeLua+cmp.Or(q.library.script, plainLua)+mainLua, "act"
	if x.rehearsal {
		script, mode = rehearsalMark+script, "rehearse"
	}
	now := time.Now()
	args := []any{
		"EVAL", script, 1, key,
		string(r.Action), q.Library, q.Name, string(r.State), x.describe(c, jobs), to,
		now.UnixMilli(), now.UTC().Format("2006-01-02T15:04:05.000000Z"), string(x.parentRule()), mode,
	}
	for _, e := range jobs {
		s, score := x.place[e.after.source], ""
		if e.holder == fromSorted && !math.IsInf(e.at, 0) {
			score = formatScore(e.at)
		}
		to, refusal := x.destination(e)
		args = append(args, s.key, s.part, string(e.holder), cmp.Or(e.id, e.text), score, to.key, to.command, to.body, refusal, x.freed[q.prefix+e.text])
		more := x.details(e, to)
		args = append(args, len(more))
		for _, word := range more {
			args = append(args, word)
		}
	}
	if err := c.selectDB(); err != nil {
		return nil, err
	}
	v, err := c.Do(c.ctx, args...)
	if err != nil && !replied(err) {
		return nil, userError{errNoReply, err.Error()}
	}
	if err != nil {
		return nil, err
	}
	reply, _ := v.([]any)
	const head = 5
	if len(reply) < head || len(reply) > head+len(jobs) {
		return nil, errorf(errNoReply, "unexpected reply from the script: %.100s", fmt.Sprint(v))
	}
	for i, total := range []*int64{&x.progress.ParentsDeleted, &x.progress.ParentsStarted, &x.progress.ChildrenDeleted} {
		n, _ := reply[2+i].(int64)
		*total += n
	}
	var outcomes []outcome
	for _, v := range reply[head:] {
		if parent := texts(v); len(parent) == 1 {
			x.freed[parent[0]]++
			v = int64(1)
		}
		refusal, _ := v.(string)
		outcomes = append(outcomes, outcome{done: v == int64(1), refusal: refusal})
	}
	if failure := text(reply[1]); failure != "" {
		return outcomes, errors.New(failure)
	}
	return outcomes, nil
}

// parentRule says how lua/bullmq.lua treats the parents of flows.
func (x *execution) parentRule() Parents {
	if x.request.Action == Retry && !x.request.All {
		return RunParents // even if they have failed children, as Job.retry does
	}
	return cmp.Or(x.parents, keepParents)
}

// details returns job.details for a library's script.
func (x *execution) details(e element, to push) []string {
	switch {
	case e.holder == fromResults:
		return celeryResultAt(&x.queue, e)
	case x.request.Action != Delete:
		return to.register
	case x.repeats != nil && x.repeats(e.text):
		return []string{"repeats"}
	case x.queue.library == sidekiq:
		if lock, _ := uniqueLock(e.text); lock != nil {
			return append(lock, x.queue.namespace)
		}
	}
	return x.children[e.text]
}

// describe lists the first IDs of a step for the audit log. It never quotes a job's data.
func (x *execution) describe(c *client, jobs []element) string {
	var ids []string
	for _, e := range jobs[:min(len(jobs), auditedIDs)] {
		j := Job{ID: e.id}
		if l := x.queue.library; l.ids && !l.hidesIDs {
			j.ID = e.text
		} else if e.holder != fromResults {
			decodeSafely(x.queue.library.decode, c, e, &j)
		}
		if j.ID != "" {
			ids = append(ids, j.ID)
		}
	}
	if len(ids) > 0 && len(jobs) > auditedIDs {
		ids = append(ids, "...")
	}
	return strings.Join(ids, " ")
}

// destination returns where a job goes, for the libraries that use lua/plain.lua.
func (x *execution) destination(e element) (to push, refusal string) {
	q, r := &x.queue, x.request
	switch {
	case r.Action == Move:
		return x.move.push(e, x.place[e.after.source].part), ""
	case r.Action != Delete && q.library.requeue != nil:
		e.text = cmp.Or(x.edited, e.text)
		return q.library.requeue(q, e)
	}
	return push{body: x.edited}, ""
}
