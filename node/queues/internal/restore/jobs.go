package restore

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/payload"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// A queueRestore is the part of a Restore for one queue.
type queueRestore struct {
	model.Queue
	unknown error           // is returned if it has no jobs
	present model.JobCounts // by the plan
	seen    model.JobCounts // by this pass, in the earlier state
	pending model.JobCounts // see wasPending
	texts   model.JobCounts // see wasRepeated
	count   *Count
	expires int64 // a plain list that is missing now, in Unix milliseconds; 0 for never

	references *referenceCheck // nil unless the queue was named, and is of no known library
}

func (q *queueRestore) begin(count *Count) { q.seen, q.count = model.JobCounts{}, count }

func (q *queueRestore) prepare(p *restorePass) error {
	r := q.Lib.Restorer
	for _, counter := range r.Counters {
		if err := raiseCounter(p, q.Prefix+counter); err != nil {
			return err
		}
	}
	if r.Prepare == nil {
		return nil
	}
	return r.Prepare(&p.Pass, &q.Queue)
}

// sources returns where jobs of a state can be read.
func (q *queueRestore) sources(c *wire.Client, state model.State) (all place.Place, err error) {
	r := q.Lib.Restorer
	if r.Sources != nil {
		return r.Sources(c, &q.Queue, state)
	}
	if state == model.Waiting && r.More != nil {
		all, err = r.More(c, &q.Queue)
	}
	if all = append(all, q.Shared[state]...); q.Shared[state] == nil {
		all = append(all, q.Places[state]...)
	}
	return slices.DeleteFunc(all, func(s place.Source) bool { return s.Read == nil || s.Results != nil || r.ByKeys }), err
}

func (q *queueRestore) identity(c *wire.Client, state model.State, e place.Element) uint64 {
	if identify := q.Lib.Restorer.Identify; identify != nil {
		return model.Fingerprint(identify(c, &q.Queue, e.Text))
	}
	if !q.Lib.Restorer.ByID {
		return model.Fingerprint(e.Text)
	}
	j := model.Job{State: state}
	q.Lib.Decode(c, &q.Queue, e, &j)
	if q.Lib.Restorer.ReusesIDs && j.ID != "" && !payload.Random.MatchString(j.ID) {
		return model.Fingerprint(j.ID, j.Name, string(j.Data))
	}
	return model.Fingerprint(cmp.Or(j.ID, e.Text))
}

func (q *queueRestore) readStamp(id string) []any {
	return []any{"HGET", q.Lib.Restorer.Keys(&q.Queue, id)[0], q.Lib.Restorer.StampField}
}

func (q *queueRestore) stampOf(value string) string {
	if stamp := q.Lib.Restorer.Stamp; stamp != nil {
		return stamp(value)
	}
	return value
}

// restore adds the jobs that were in a state to the pass.
func (q *queueRestore) restore(p *restorePass, state model.State) error {
	add := q.addWhole
	if q.Lib.Restorer.Stores() {
		add = q.addStored
	}
	sources, err := q.sources(p.Then, state)
	for i := 0; i < len(sources) && err == nil; i++ {
		if q.Shared[state] == nil && !q.Plain() && sources[i].Part != model.OfAllQueues {
			p.Handle(sources[i].Key)
		}
		err = sources[i].Each(p.Then, func(e place.Element) error { return add(p, model.OldJob{Element: e, State: state, From: sources[i]}) })
	}
	return err
}

func (q *queueRestore) put(p *restorePass, j model.OldJob) (model.Decision, error) {
	if put := q.Lib.Restorer.Put; put != nil {
		j.Present = q.present
		return put(&p.Pass, &q.Queue, j)
	}
	if q.expires > 0 {
		return model.Doing(j.Back(), []any{"PEXPIREAT", q.Key, q.expires})
	}
	return model.Doing(j.Back())
}

// addWhole counts equal jobs, so that as many come back as are missing.
func (q *queueRestore) addWhole(p *restorePass, j model.OldJob) error {
	d, err := q.put(p, j)
	if d.Hollow {
		q.count.Hollow++
	}
	if err != nil || d.Commands == nil {
		return err
	}
	if q.Shared[j.State] != nil {
		p.Handle(j.From.Key, j.Text)
	}
	identity := q.identity(p.Then, j.State, j.Element)
	earlier := q.seen[identity]
	if earlier > 0 && j.State == model.Running && q.Lib.Restorer.ByID {
		return nil
	}
	q.seen[identity]++
	d.Present = earlier < q.present[identity]
	if q.count.Queue == "" {
		j.State = ""
	}
	it := item{
		id: model.Fingerprint(q.Key, strconv.FormatUint(identity, 16), strconv.Itoa(int(earlier))), name: q.Key, job: true, state: j.State, count: q.count,
		decide: func() (model.Decision, error) { return d, nil },
	}
	if q.references != nil {
		it.planned = func() { q.references.note(j.Text) }
	}
	if d.Present && len(p.restore.Queues) > 0 && !q.Lib.Restorer.ByID {
		it.ambiguous, err = q.wasRepeated(p.Then, j.Text)
		if err != nil {
			return err
		}
	}
	return p.add(it)
}

// A storedJob is one with keys of its own.
type storedJob struct {
	model.OldJob
	stamp  string
	copies [][][]any // the commands for each key, which is their second word
}

func (q *queueRestore) addStored(p *restorePass, old model.OldJob) error {
	j := storedJob{OldJob: old}
	if foreign := q.Lib.Restorer.Foreign; foreign != nil && j.From.Part == model.OfAllQueues {
		if other, err := foreign(p.Then, &q.Queue, j.Text); other || err != nil {
			return err
		}
		p.Handle(j.From.Key, j.Text)
	}
	j.Text = q.IDIn(p.Then, j.State, j.Element)
	if q.Lib.Restorer.Requeued != nil && (j.State == model.Completed || j.State == model.Failed) {
		if pending, err := q.wasPending(p.Then, j.Text); pending || err != nil {
			return err
		}
	}
	value, err := p.Then.Text(q.readStamp(j.Text)...)
	j.stamp = q.stampOf(value)
	identity := model.Fingerprint(j.Text, j.stamp)
	if err == nil && value == "" && (j.State == model.Waiting || j.State == model.Delayed) {
		q.count.Hollow++
	}
	if err != nil || value == "" || q.seen[identity] > 0 { // a library may list a job that is gone
		return err
	}
	q.seen[identity]++
	keys := q.Lib.Restorer.Keys(&q.Queue, j.Text)
	for i, key := range keys {
		expired := model.HasPassed
		if field := q.Lib.Restorer.TTLField; i == 0 && field != "" && j.State != model.Completed && j.State != model.Failed && !p.Then.HasField(key, field) {
			expired = nil
		}
		commands, err := copyOf(p.Then, key, expired)
		if j.copies = append(j.copies, commands); err != nil {
			return err
		} else if commands != nil {
			p.Handle(key)
		}
	}
	return p.add(item{
		id: model.Fingerprint(q.Key, j.Text, j.stamp, strconv.FormatBool(j.State == model.Completed)), name: keys[0], job: true, state: j.State, count: q.count,
		probes: [][]any{q.readStamp(j.Text)}, decide: func() (model.Decision, error) { return q.decideStored(p, j, keys[0]) },
	})
}

// decideStored replaces the keys only of the same job, if that has finished or was taken off its queue.
func (q *queueRestore) decideStored(p *restorePass, j storedJob, key string) (model.Decision, error) {
	r, other := q.Lib.Restorer, ""
	if r.Rename != nil {
		other = r.Rename(p.Then, key, j.Text, j.stamp)
	}
	value, err := p.Now.Text(q.readStamp(j.Text)...)
	reused := value != "" && q.stampOf(value) != j.stamp
	switch {
	case q.present[model.Fingerprint(j.Text, j.stamp)]+q.present[model.Fingerprint(other, j.stamp)] > 0, j.State == model.Completed && value != "" && (!reused || other == ""):
		return model.Decision{Present: true}, nil
	case err != nil:
		return model.Decision{}, err
	case j.copies[0] == nil:
		return model.Decision{Expired: true}, nil
	case reused && other == "":
		return model.Decision{Conflict: "is another job now"}, nil
	case reused:
		j.Text = other
	}
	d, err := q.put(p, j.OldJob)
	if d.Renamed = reused; !reused {
		d.Guards = append(d.Guards, model.Guard{Reply: value, Command: q.readStamp(j.Text)})
	}
	var copies [][]any
	for i, key := range r.Keys(&q.Queue, j.Text) {
		for _, command := range j.copies[i] {
			command[1] = key
		}
		copies = append(copies, j.copies[i]...)
	}
	if q.present[model.Fingerprint(j.Text, q.stampOf(""))] > 0 { // only its hash was deleted
		copies = append(copies, model.Unlist(d.Commands)...)
	}
	d.Commands = append(copies, d.Commands...)
	return d, err
}

// copyOf returns the commands that bring a job's key back, and none if it is missing or has expired. A set keeps newer members.
// If expired is nil, the copy has no deadline.
func copyOf(then *wire.Client, key string, expired func(deadline int64) bool) (commands [][]any, _ error) {
	deadline, err := then.Integer("PEXPIRETIME", key)
	if err != nil || deadline == -2 || expired != nil && expired(deadline) {
		return nil, err
	}
	if expired == nil {
		deadline = 0
	}
	if isSet, _ := then.Has("set", key); isSet {
		members, err := then.Texts("SMEMBERS", key)
		for _, member := range members {
			commands = append(commands, []any{"SADD", key, member})
		}
		return commands, err
	}
	dump, err := then.Text("DUMP", key)
	return [][]any{{"RESTORE", key, max(deadline, 0), dump, "REPLACE", "ABSTTL"}}, err
}

// raiseCounter keeps a library from giving the IDs of restored jobs to new ones.
func raiseCounter(p *restorePass, key string) error {
	const raise = "if tonumber(redis.call('GET', KEYS[1]) or 0) < tonumber(ARGV[1]) then redis.call('SET', KEYS[1], ARGV[1]) end"
	was, err := p.Then.Text("GET", key)
	if err == nil && payload.IsNumber(was) {
		_, err = p.Now.Call("EVAL", raise, 1, key, was)
	}
	return err
}
