package queues

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
)

// Arrivals follows the changes after the moment of a Restore, and picks out the jobs that reach its queues. It turns each into
// commands that add it, as it was then, to the data of that moment.
type Arrivals struct {
	// Shadowed describes the jobs that are left out because an earlier one has their ID.
	Shadowed []string

	// Learned says that a queue has turned out to be of another library, so all of this has to be done again.
	Learned bool

	restore  *Restore
	then     *client
	add      func(db int, command []string)
	targets  map[string][]*arrivalTarget // by key
	growing  []*queueRestore             // those that may get more targets
	pending  []arrival
	doubtful []string // names
	unbound  []string // those of Celery's queues whose separator is not known
	lastHash string   // the list of dramatiq for which a message was stored last
	celery   bool
	err      error
}

// An arrivalTarget is a key through which jobs enter a queue.
type arrivalTarget struct {
	*queueRestore
	state    State
	register []string // see restorer.registers
}

type arrival struct {
	*arrivalTarget
	command []string // a push, which ends with the job or its ID
}

// Arrivals begins at the moment that r.Then has. The caller goes on to apply the changes to that.
func (r *Restore) Arrivals(ctx context.Context, add func(db int, command []string)) (*Arrivals, error) {
	defer func() { r.queues = nil }()
	p := r.newPass(ctx, Conn{})
	p.now = p.then
	if err := r.findQueues(p.then); err != nil {
		return nil, err
	}
	if r.later == nil {
		r.later = map[string]entry{}
	}
	var doubtful []string
	for _, q := range r.queues {
		if q.unknown != nil || q.plain() {
			doubtful = append(doubtful, q.Name)
		}
		if q.unknown != nil && r.Library == "" { // these have no key while they are empty
			r.queues = append(r.queues, &queueRestore{Queue: huey.make(r.DB, strings.TrimPrefix(q.Name, "huey.redis."))})
			if !huey.owns(q.Name) {
				r.queues = append(r.queues, &queueRestore{Queue: plainList.make(r.DB, q.Name)})
			}
		}
	}
	a := &Arrivals{restore: r, doubtful: doubtful, then: p.then, add: add, targets: map[string][]*arrivalTarget{}}
	for _, q := range r.queues {
		if err := a.watch(p, q); err != nil {
			return nil, err
		}
	}
	return a, nil
}

func (a *Arrivals) watch(p *restorePass, q *queueRestore) (err error) {
	if q.present, err = q.readAll(p, false); err != nil {
		return err
	}
	q.seen, a.celery = jobCounts{}, a.celery || q.library == celery
	if q.unbound() && q.separator == "" {
		a.unbound = append(a.unbound, q.Name)
	}
	if q.library.restorer.registers != nil {
		a.growing = append(a.growing, q)
	}
	for _, state := range []State{Waiting, Delayed, Running, Failed} {
		sources, err := q.sources(a.then, state)
		for _, s := range sources {
			if s.key != "" && s.part != ofAllQueues && (state == Waiting || state == Delayed && q.library != leases) {
				a.targets[s.key] = append(a.targets[s.key], &arrivalTarget{q, state, nil})
			}
			if err == nil && q.library.restorer.stores() {
				err = eachPage(a.then, s, func(page []element) error {
					for _, e := range page {
						q.seen[fingerprint(q.idIn(a.then, state, e))] = 1
					}
					return nil
				})
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// See is given each command before it is applied. It reports whether Applied has to be called right after its transaction.
func (a *Arrivals) See(db int, args [][]byte) bool {
	name, own := string(args[0]), db == a.then.db
	switch {
	case name == "FLUSHALL" || name == "FLUSHDB" && own:
		a.err = errorf(ErrInvalid, "that period has a flush; restore until before:EVENT, and then from after:EVENT, with the ID that trivet restore lists without --at")
	case len(args) < 3:
	case name == "SET" && a.celery && bytes.Contains(args[1], []byte(chordPrefix)),
		name == "SADD" && own && bytes.HasPrefix(args[1], []byte("rq:job:")) && bytes.HasSuffix(args[1], []byte(":dependents")):
		a.add(db, textsOfBytes(args))
	case name == "RESTORE" && a.celery && bytes.Contains(args[1], []byte("celery-task")): // an earlier restore's chords, and their results
		a.add(db, append(textsOfBytes(args), "REPLACE"))
	case !own:
	case name == "QUEUE|ADD" && len(args) > 3:
		a.push([][]byte{[]byte("LPUSH"), args[2]}, args[3:4], 1)
	case name == "HSET" && string(args[1]) == ledgerKey: // it ends a batch of an earlier restore, whose jobs are not new
		a.pending = slices.DeleteFunc(a.pending, func(j arrival) bool { return !j.library.restorer.stores() && !j.library.restorer.byID })
	case name == "HSET" && bytes.HasSuffix(args[1], []byte(".msgs")):
		a.lastHash = strings.TrimSuffix(string(args[1]), ".msgs")
	case name == "LPUSH", name == "RPUSH", name == "LPUSHX", name == "RPUSHX":
		a.push([][]byte{args[0][:len("LPUSH")], args[1]}, args[2:], 1)
	case name == "LINSERT":
		a.push([][]byte{[]byte("RPUSH"), args[1]}, args[len(args)-1:], 1)
	case name == "ZADD":
		if first := slices.IndexFunc(args[2:], isScore); first >= 0 {
			a.push(args[:2], args[2+first:], 2)
		}
	}
	return len(a.pending) > 0 || a.err != nil
}

func isScore(arg []byte) bool { return bytes.ContainsAny(arg, "0123456789fF") } // no option has one of these

func textsOfBytes(args [][]byte) []string {
	words := make([]string, len(args))
	for i, arg := range args {
		words[i] = string(arg)
	}
	return words
}

// push takes the elements of a command, which have so many words each.
func (a *Arrivals) push(head, elements [][]byte, words int) {
	key := string(head[1])
	for _, name := range a.unbound {
		if key != name && strings.HasPrefix(key, name) {
			if e, ok := celeryQueueAt(a.then.db, name, key, string(elements[0])); ok {
				a.restore.later[name], a.Learned = e, true
			}
		}
	}
	if a.restore.Library == "" || a.restore.Library == sidekiq.name {
		for element := range slices.Chunk(elements, words) {
			a.learn(key, element[len(element)-1])
		}
	}
	for _, target := range a.targetsAt(key) {
		for element := range slices.Chunk(elements, words) {
			a.pending = append(a.pending, arrival{target, textsOfBytes(slices.Concat(head, element))})
		}
	}
}

func (a *Arrivals) targetsAt(key string) []*arrivalTarget {
	all := a.targets[key]
	if all != nil {
		return all
	}
	for _, q := range a.growing {
		if register := q.library.restorer.registers(&q.Queue, key); register != nil {
			all = append(all, &arrivalTarget{q, Waiting, register})
		}
	}
	return all
}

// learn tells a doubtful queue by a job, since it may have left no other trace by the end of the period.
func (a *Arrivals) learn(key string, job []byte) {
	for _, name := range a.doubtful {
		if _, known := a.restore.later[name]; known {
			continue
		}
		if e, ok := sidekiqQueueAt(a.then.db, key, job); ok && (e.name == name || e.queue().Key == name) {
			a.restore.later[name], a.Learned = e, true
		} else if e, ok := a.otherQueueAt(key, name, job); ok && a.restore.Library == "" {
			a.restore.later[name], a.Learned = e, true
		}
	}
}

// otherQueueAt returns the queue of Celery, asynq, Laravel or dramatiq that has a name, if a job that is added at a key shows it.
func (a *Arrivals) otherQueueAt(key, name string, job []byte) (entry, bool) {
	if e, ok := celeryQueueAt(a.then.db, name, key, string(job)); ok {
		return e, true
	}
	if strings.HasPrefix(key, asynqPrefix(name)) {
		return entry{asynq, a.then.db, name, usualLayout}, true
	}
	e := entry{laravel, a.then.db, name, usualLayout}
	if strings.TrimSuffix(key, ":delayed") == name && strings.Contains(name, "queues:") && bytes.Contains(job, []byte(`"displayName"`)) {
		return e, true
	}
	if key != a.lastHash || !strings.HasSuffix(strings.TrimSuffix(key, ".DQ"), name) {
		return e, false
	}
	e = dramatiqKeys{}.guess(key)[0]
	e.library, e.db = dramatiq, a.then.db
	return e, e.name == name || e.queue().Key == name
}

// sidekiqQueueAt returns the queue of a job that is pushed or scheduled at a key, if it is Sidekiq's.
func sidekiqQueueAt(db int, key string, job []byte) (entry, bool) {
	namespace, _, ok := strings.Cut(key, "queue:")
	if !ok {
		namespace, ok = strings.CutSuffix(key, "schedule")
	}
	if !ok || !bytes.Contains(job, []byte(`"jid"`)) || !sidekiq.format.matches(string(job)) {
		return entry{}, false
	}
	return entry{sidekiq, db, namespace + sidekiq.queueOf(string(job)), inNamespace(namespace)}, true
}

// isNew is false for a retry, for a delayed job that has become due, and for the job of another queue.
func (j arrival) isNew(c *client) bool {
	e := element{text: j.command[len(j.command)-1], holder: fromBack}
	if !j.library.restorer.byID {
		return true
	}
	if j.shared[j.state] != nil && j.library.queueOf != nil && j.library.queueOf(e.text) != j.local() {
		return false
	}
	if j.command[0] == "ZADD" {
		e.holder = fromSorted
	}
	identity := j.identity(c, j.state, e)
	j.present[identity]++
	return j.present[identity] == 1
}

// Applied adds the jobs that have just arrived.
func (a *Arrivals) Applied() error {
	// A job that has passed its rate limit in the same transaction is stored as queued.
	slices.SortStableFunc(a.pending, func(x, y arrival) int { return len(x.register) - len(y.register) })
	for i := 0; i < len(a.pending) && a.err == nil; i++ {
		if j := a.pending[i]; j.library.restorer.stores() {
			a.err = a.addStored(j)
		} else if j.isNew(a.then) {
			a.err = a.addWhole(j)
		}
	}
	a.pending = nil
	return a.err
}

func (a *Arrivals) addWhole(j arrival) error {
	if data := j.library.restorer.data; data != nil {
		store, err := data(a.then, &j.Queue, j.command[len(j.command)-1])
		if store == nil {
			return err
		}
		a.add(a.then.db, store)
	}
	a.add(a.then.db, j.command)
	return nil
}

// End looks once more for the queues that no library had at first.
func (a *Arrivals) End() error {
	r := a.restore
	var f Finder
	for _, name := range a.doubtful {
		guess, guessed := r.later[name]
		delete(r.later, name)
		q, err := r.findNamed(&f, a.then, name)
		if err != nil {
			return err
		}
		if guessed {
			r.later[name] = guess
		}
		if q.unknown == nil && q.library != &plainList {
			r.later[name], a.Learned = q.entry, true
		}
	}
	return nil
}

func (a *Arrivals) addStored(j arrival) error {
	id := j.command[len(j.command)-1]
	if foreign := j.library.restorer.foreign; foreign != nil && j.register != nil {
		if other, err := foreign(a.then, &j.Queue, id); other || err != nil {
			return err
		}
	}
	stamp, err := a.then.text(j.readStamp(id)...)
	identity := fingerprint(id, j.stampOf(stamp))
	if err != nil || stamp == "" || j.present[identity] > 0 {
		return err
	}
	j.present[identity]++
	if j.seen[fingerprint(id)]++; j.seen[fingerprint(id)] > 1 {
		if j.seen[fingerprint(id)] == 2 {
			a.Shadowed = append(a.Shadowed, fmt.Sprintf("several jobs of %s had the ID %s, and only the first comes back; once it has run, restore a period that begins after it", printable(j.Name), printable(id)))
		}
		return nil
	}
	keys := j.library.restorer.keys(&j.Queue, id)
	if j.library == bullMQ {
		keys = append(keys, j.prefix+"id", j.prefix+"pc")
	}
	for _, key := range keys {
		commands, err := copyOf(a.then, key, func(int64) bool { return false }) // the plan counts what has expired
		if err != nil {
			return err
		}
		for _, command := range commands {
			a.add(a.then.db, texts(command))
		}
	}
	if j.register != nil {
		a.add(a.then.db, j.register)
	}
	a.add(a.then.db, []string{"ZREM", j.places[Completed][0].key, id})
	a.add(a.then.db, j.command)
	return nil
}
