package queues

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A restorer says how a library's jobs come back. The zero value puts whole jobs back where they were, and tells them apart
// by their text.
type restorer struct {
	byID   bool // the decoder finds an ID that outlasts a retry
	byKeys bool // only prepare is known
	// prepare runs before the first job.
	prepare func(p *restorePass, q *queueRestore) error
	// sources replaces the queue's places.
	sources func(c *client, q *Queue, state State) (place, error)
	// identify replaces the decoder for byID, and data returns the command that stores what an element refers to.
	identify func(c *client, q *Queue, element string) string
	data     func(c *client, q *Queue, element string) ([]string, error)
	// more returns waiting jobs that the queue's places lack.
	more func(c *client, q *Queue) (place, error)
	// registers returns the command after which more has a sorted set, and nil for a key that it never has.
	registers func(q *Queue, key string) []string
	// foreign reports whether a job in one of those that is named ofAllQueues is another queue's.
	foreign func(then *client, q *Queue, id string) (bool, error)
	// put returns the commands that list a job, or none if it is another queue's.
	put func(p *restorePass, q *queueRestore, j oldJob) (decision, error)

	// The rest is for libraries that keep each job in a hash. Keys returns that first.
	keys func(q *Queue, id string) []string
	// stampField tells the job from another with the same ID, after stamp if there is one.
	stampField string
	stamp      func(value string) string
	// ttlField is set in a job that may expire before it has run. If there is such a field, other deadlines are left from an earlier job.
	ttlField string
	// rename returns an ID for a job whose own was reused, or "".
	rename func(then *client, key, id, stamp string) string
	// prefix begins only keys of the queue. Those that are not a job's are left out of a database's restore.
	prefix func(q *Queue) string
}

// stores reports whether each job has keys of its own.
func (r *restorer) stores() bool { return r.keys != nil }

const ofAllQueues = "\x00all"

// An oldJob is an element of the earlier state.
type oldJob struct {
	element
	state State
	from  source
}

// back returns the command that adds the job to the end of where it was.
func (j oldJob) back() []any {
	switch j.holder {
	case fromSorted:
		return []any{"ZADD", j.from.key, "NX", formatScore(j.at), j.text}
	case fromFront:
		return []any{"RPUSH", j.from.key, j.text}
	}
	return []any{"LPUSH", j.from.key, j.text}
}

func doing(commands ...[]any) (decision, error) { return decision{commands: commands}, nil }

// A queueRestore is the part of a Restore for one queue.
type queueRestore struct {
	Queue
	unknown error           // is returned if it has no jobs
	present jobCounts       // by the plan
	seen    jobCounts       // by this pass, in the earlier state
	pending map[uint64]bool // see wasPending
	count   *RestoreCount
	paused  []string // BullMQ's version and pause
	expires int64    // a plain list that is missing now, in Unix milliseconds; 0 for never
}

func (q *queueRestore) begin(count *RestoreCount) { q.seen, q.count = jobCounts{}, count }

func (q *queueRestore) prepare(p *restorePass) error {
	if prepare := q.library.restorer.prepare; prepare != nil {
		return prepare(p, q)
	}
	return nil
}

// sources returns where jobs of a state can be read.
func (q *queueRestore) sources(c *client, state State) (all place, err error) {
	r := q.library.restorer
	if r.sources != nil {
		return r.sources(c, &q.Queue, state)
	}
	if state == Waiting && r.more != nil {
		all, err = r.more(c, &q.Queue)
	}
	if all = append(all, q.shared[state]...); q.shared[state] == nil {
		all = append(all, q.places[state]...)
	}
	return slices.DeleteFunc(all, func(s source) bool { return s.read == nil || s.results != nil || r.byKeys }), err
}

// eachPage reads a source in pages of a modest size. It does not chase producers.
func eachPage(c *client, s source, f func([]element) error) error {
	from, left := position{}, int64(1<<62)
	if s.kind != "" {
		length, err := c.length(s.key)
		if left = 2 * length; err != nil {
			return err
		}
	}
	for n := 1; left > 0; {
		before := c.received
		page, err := s.read(c, from, n, false)
		if err != nil && n > 1 && !failed(err) { // the reply may be too large
			n = 1
			continue
		}
		if err != nil || len(page) == 0 {
			return err
		}
		n = max(min(4*n, 1000, len(page)*restoreBytes/max(c.received-before, 1)), 1)
		if err := f(page); err != nil {
			return err
		}
		from, left = page[len(page)-1].after, left-int64(len(page))
	}
	return nil
}

// idIn returns the ID that an element has. That of a running job may have more.
func (q *queueRestore) idIn(c *client, state State, e element) string {
	if q.library.restorer.stores() && state != Running {
		return e.text
	}
	j := Job{State: state}
	c.queue = &q.Queue
	q.library.decode(c, e, &j)
	return cmp.Or(j.ID, e.text)
}

func (q *queueRestore) identity(c *client, state State, e element) uint64 {
	if identify := q.library.restorer.identify; identify != nil {
		return fingerprint(identify(c, &q.Queue, e.text))
	}
	if !q.library.restorer.byID {
		return fingerprint(e.text)
	}
	j := Job{State: state}
	c.queue = &q.Queue
	if q.library.decode(c, e, &j); (q.library == celery || q.library == huey) && j.ID != "" && !random.MatchString(j.ID) {
		return fingerprint(j.ID, j.Name, string(j.Data)) // an application's own ID may serve several tasks
	}
	return fingerprint(cmp.Or(j.ID, e.text))
}

func (q *queueRestore) readStamp(id string) []any {
	return []any{"HGET", q.library.restorer.keys(&q.Queue, id)[0], q.library.restorer.stampField}
}

func (q *queueRestore) stampOf(value string) string {
	if stamp := q.library.restorer.stamp; stamp != nil {
		return stamp(value)
	}
	return value
}

// restore adds the jobs that were in a state to the pass.
func (q *queueRestore) restore(p *restorePass, state State) error {
	add := q.addWhole
	if q.library.restorer.stores() {
		add = q.addStored
	}
	sources, err := q.sources(p.then, state)
	for i := 0; i < len(sources) && err == nil; i++ {
		if q.shared[state] == nil && !q.plain() && sources[i].part != ofAllQueues {
			p.handle(sources[i].key)
		}
		err = eachPage(p.then, sources[i], func(page []element) error {
			for _, e := range page {
				if err := add(p, oldJob{e, state, sources[i]}); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return err
}

func (q *queueRestore) put(p *restorePass, j oldJob) (decision, error) {
	if put := q.library.restorer.put; put != nil {
		return put(p, q, j)
	}
	if q.expires > 0 {
		return doing(j.back(), []any{"PEXPIREAT", q.Key, q.expires})
	}
	return doing(j.back())
}

// addWhole counts equal jobs, so that as many come back as are missing.
func (q *queueRestore) addWhole(p *restorePass, j oldJob) error {
	d, err := q.put(p, j)
	if err != nil || d.commands == nil {
		return err
	}
	if q.shared[j.state] != nil {
		p.handle(j.from.key, j.text)
	}
	identity := q.identity(p.then, j.state, j.element)
	earlier := q.seen[identity]
	if earlier > 0 && j.state == Running && q.library.restorer.byID {
		return nil
	}
	q.seen[identity]++
	d.present = earlier < q.present[identity]
	if q.count.Queue == "" {
		j.state = ""
	}
	return p.add(item{
		id: fingerprint(q.Key, strconv.FormatUint(identity, 16), strconv.Itoa(int(earlier))), name: q.Key, job: true, state: j.state, count: q.count,
		decide: func() (decision, error) { return d, nil },
	})
}

// A storedJob is one with keys of its own.
type storedJob struct {
	oldJob
	stamp  string
	copies [][][]any // the commands for each key, which is their second word
}

func (q *queueRestore) addStored(p *restorePass, old oldJob) error {
	j := storedJob{oldJob: old}
	if foreign := q.library.restorer.foreign; foreign != nil && j.from.part == ofAllQueues {
		if other, err := foreign(p.then, &q.Queue, j.text); other || err != nil {
			return err
		}
		p.handle(j.from.key, j.text)
	}
	j.text = q.idIn(p.then, j.state, j.element)
	if q.library == rq && (j.state == Completed || j.state == Failed) {
		if pending, err := q.wasPending(p.then, j.text); pending || err != nil {
			return err
		}
	}
	value, err := p.then.text(q.readStamp(j.text)...)
	j.stamp = q.stampOf(value)
	identity := fingerprint(j.text, j.stamp)
	if err == nil && value == "" && (j.state == Waiting || j.state == Delayed) {
		q.count.Hollow++
	}
	if err != nil || value == "" || q.seen[identity] > 0 { // a library may list a job that is gone
		return err
	}
	q.seen[identity]++
	keys := q.library.restorer.keys(&q.Queue, j.text)
	for i, key := range keys {
		expired := hasPassed
		if field := q.library.restorer.ttlField; i == 0 && field != "" && j.state != Completed && j.state != Failed && !p.then.hasField(key, field) {
			expired = nil
		}
		commands, err := copyOf(p.then, key, expired)
		if j.copies = append(j.copies, commands); err != nil {
			return err
		} else if commands != nil {
			p.handle(key)
		}
	}
	return p.add(item{
		id: fingerprint(q.Key, j.text, j.stamp, strconv.FormatBool(j.state == Completed)), name: keys[0], job: true, state: j.state, count: q.count,
		probes: [][]any{q.readStamp(j.text)}, decide: func() (decision, error) { return q.decideStored(p, j, keys[0]) },
	})
}

// decideStored replaces the keys only of the same job, if that has finished or was taken off its queue.
func (q *queueRestore) decideStored(p *restorePass, j storedJob, key string) (decision, error) {
	r, other := q.library.restorer, ""
	if r.rename != nil {
		other = r.rename(p.then, key, j.text, j.stamp)
	}
	value, err := p.now.text(q.readStamp(j.text)...)
	reused := value != "" && q.stampOf(value) != j.stamp
	switch {
	case q.present[fingerprint(j.text, j.stamp)]+q.present[fingerprint(other, j.stamp)] > 0, j.state == Completed && value != "" && (!reused || other == ""):
		return decision{present: true}, nil
	case err != nil:
		return decision{}, err
	case j.copies[0] == nil:
		return decision{expired: true}, nil
	case reused && other == "":
		return decision{conflict: "is another job now"}, nil
	case reused:
		j.text = other
	}
	d, err := q.put(p, j.oldJob)
	if d.renamed = reused; !reused {
		d.guards = append(d.guards, guard{value, q.readStamp(j.text)})
	}
	var copies [][]any
	for i, key := range r.keys(&q.Queue, j.text) {
		for _, command := range j.copies[i] {
			command[1] = key
		}
		copies = append(copies, j.copies[i]...)
	}
	if q.present[fingerprint(j.text, q.stampOf(""))] > 0 { // only its hash was deleted
		copies = append(copies, unlist(d.commands)...)
	}
	d.commands = append(copies, d.commands...)
	return d, err
}

// unlist returns the commands that remove an earlier copy of what others push.
func unlist(commands [][]any) (all [][]any) {
	for _, c := range commands {
		if from := map[any]int{"LPUSH": -1, "RPUSH": 1}[c[0]]; from != 0 {
			all = append(all, []any{"LREM", c[1], from, c[2]})
		}
	}
	return all
}

// copyOf returns the commands that bring a job's key back, and none if it is missing or has expired. A set keeps newer members.
// If expired is nil, the copy has no deadline.
func copyOf(then *client, key string, expired func(deadline int64) bool) (commands [][]any, _ error) {
	deadline, err := then.integer("PEXPIRETIME", key)
	if err != nil || deadline == -2 || expired != nil && expired(deadline) {
		return nil, err
	}
	if expired == nil {
		deadline = 0
	}
	if isSet, _ := then.has("set", key); isSet {
		members, err := then.texts("SMEMBERS", key)
		for _, member := range members {
			commands = append(commands, []any{"SADD", key, member})
		}
		return commands, err
	}
	dump, err := then.text("DUMP", key)
	return [][]any{{"RESTORE", key, max(deadline, 0), dump, "REPLACE", "ABSTTL"}}, err
}

func hasPassed(deadline int64) bool { return deadline > 0 && deadline <= time.Now().UnixMilli() }

// raiseCounter keeps a library from giving the IDs of restored jobs to new ones.
func raiseCounter(p *restorePass, key string) error {
	const raise = "if tonumber(redis.call('GET', KEYS[1]) or 0) < tonumber(ARGV[1]) then redis.call('SET', KEYS[1], ARGV[1]) end"
	was, err := p.then.text("GET", key)
	if err == nil && isNumber(was) {
		_, err = p.now.call("EVAL", raise, 1, key, was)
	}
	return err
}

func isNumber(text string) bool { return text != "" && strings.Trim(text, "0123456789") == "" }

// countingRestorer is for a library that numbers its jobs, and is restored by its keys.
var countingRestorer = &restorer{byKeys: true, prepare: func(p *restorePass, q *queueRestore) error { return raiseCounter(p, q.prefix+"id") }}
