package action

import (
	"cmp"
	"crypto/sha1"
	_ "embed"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/trivetdb/trivet/node/queues/internal/message"
	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// A script is the prelude, a library's part, and the loop over the jobs.
var (
	//go:embed prelude.lua
	preludeLua string
	//go:embed main.lua
	mainLua string
	//go:embed plain.lua
	plainLua string
)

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
// prelude.lua describes the arguments and the reply.
func (x *execution) evaluate(c *wire.Client, jobs []place.Element) ([]outcome, error) {
	q, r := x.Queue, x.Request
	key, to := q.Key, ""
	if len(jobs) > 0 {
		key = cmp.Or(jobs[0].Key, x.Place[jobs[0].After.Source].Key, key)
	}
	if r.To != nil {
		to = r.To.Key
	}
	part := q.Lib.Script
	switch {
	case revives(q, r):
		part = plainLua
	case !q.Lib.IDs:
		part = plainLua + part
	}
	script, mode := preludeLua+part+mainLua, "act"
	if x.rehearsal {
		script, mode = rehearsalMark+script, "rehearse"
	}
	now := time.Now()
	args := []any{
		"EVAL", script, 1, key,
		string(r.Action), q.Library, q.Name, string(r.State), x.describe(c, jobs), to,
		now.UnixMilli(), now.UTC().Format("2006-01-02T15:04:05.000000Z"), string(cmp.Or(x.Parents, model.KeepParents)), mode, q.Namespace,
	}
	for _, e := range jobs {
		s := x.Place[e.After.Source]
		to, refusal := x.destination(e)
		args = append(args, cmp.Or(e.Key, s.Key), s.Part, string(e.Holder), cmp.Or(e.ID, e.Text), versionOf(e), to.Key, to.Command, to.Body, refusal)
		args = append(args, x.freed[q.Prefix+e.Text], strconv.FormatBool(x.workers.forces(e)))
		more := x.detailsOf(e, to)
		args = append(args, len(more))
		for _, word := range more {
			args = append(args, word)
		}
	}
	if err := c.SelectDB(); err != nil {
		return nil, err
	}
	v, err := c.Do(c.Context, args...)
	if err != nil && !wire.Replied(err) {
		return nil, message.UserError{Kind: errNoReply, Text: err.Error()}
	}
	if err != nil {
		return nil, err
	}
	reply, _ := v.([]any)
	const head = 5
	if len(reply) < head || len(reply) > head+len(jobs) {
		return nil, message.Errorf(errNoReply, "unexpected reply from the script: %.100s", fmt.Sprint(v))
	}
	for i, total := range []*int64{&x.progress.ParentsDeleted, &x.progress.ParentsStarted, &x.progress.ChildrenDeleted} {
		n, _ := reply[2+i].(int64)
		*total += n
	}
	var outcomes []outcome
	for _, v := range reply[head:] {
		if parent := wire.Texts(v); len(parent) == 1 {
			x.freed[parent[0]]++
			v = int64(1)
		}
		refusal, _ := v.(string)
		outcomes = append(outcomes, outcome{done: v == int64(1), refusal: refusal})
	}
	if failure := wire.Text(reply[1]); failure != "" {
		return outcomes, errors.New(failure)
	}
	return outcomes, nil
}

// versionOf returns what the script has to find unchanged: an element's score, or the digest of its value in a hash.
func versionOf(e place.Element) string {
	switch {
	case e.Holder == place.FromHash:
		return fmt.Sprintf("%x", sha1.Sum([]byte(e.Text)))
	case e.Holder == place.FromSorted && !math.IsInf(e.At, 0):
		return place.FormatScore(e.At)
	}
	return ""
}

// detailsOf returns job.details for a library's script.
func (x *execution) detailsOf(e place.Element, to model.Push) []string {
	switch {
	case x.Details != nil:
		return x.Details(e)
	case x.Request.Action != model.Delete:
		return to.Register
	}
	return x.Children[e.Text]
}

// describe lists the first IDs of a step for the audit log. It never quotes a job's data.
func (x *execution) describe(c *wire.Client, jobs []place.Element) string {
	var ids []string
	for _, e := range jobs[:min(len(jobs), auditedIDs)] {
		j := model.Job{ID: e.ID}
		if l := x.Queue.Lib; l.IDs && !l.HidesIDs {
			j.ID = e.Text
		} else if e.Holder != place.FromResults {
			x.Queue.Decode(c, e, &j)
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

// destination returns where a job goes, for the libraries that use plain.lua.
func (x *execution) destination(e place.Element) (to model.Push, refusal string) {
	q, r := x.Queue, x.Request
	switch {
	case r.Action == model.Move:
		return x.move.push(e, x.Place[e.After.Source].Part), ""
	case r.Action != model.Delete && x.Requeue != nil:
		e.Text = cmp.Or(x.edited, e.Text)
		return x.Requeue(q, e)
	}
	return model.Push{Body: x.edited}, ""
}
