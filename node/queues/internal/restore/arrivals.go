package restore

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/node/queues/internal/catalog"
	"github.com/trivetdb/trivet/node/queues/internal/libraries/plain"
	"github.com/trivetdb/trivet/node/queues/internal/message"
	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/place"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// Arrivals follows the changes after the moment of a Restore, and picks out the jobs that reach its queues. It turns each into
// commands that add it, as it was then, to the data of that moment.
type Arrivals struct {
	// Shadowed describes the jobs that are left out because an earlier one has their ID.
	Shadowed []string

	// Learned says that a queue has turned out to be of another library, so all of this has to be done again.
	Learned bool

	restore   *Restore
	then      *wire.Client
	add       func(db int, command []string)
	targets   map[string][]*arrivalTarget // by key
	queues    []*queueRestore
	pending   []arrival
	uncertain []string        // names
	unbound   []*queueRestore // those whose separator is not known
	lastHash  string
	err       error
}

// An arrivalTarget is a key through which jobs enter a queue.
type arrivalTarget struct {
	*queueRestore
	state    model.State
	register []string // see Restorer.Registers
}

type arrival struct {
	*arrivalTarget
	command []string // a push, which ends with the job or its ID
}

// Arrivals begins at the moment that r.Then has. The caller goes on to apply the changes to that.
func (r *Restore) Arrivals(ctx context.Context, add func(db int, command []string)) (*Arrivals, error) {
	defer func() { r.queues = nil }()
	p := r.newPass(ctx, wire.Conn{})
	p.Now = p.Then
	if err := r.findQueues(p.Then); err != nil {
		return nil, err
	}
	if r.later == nil {
		r.later = map[string]model.Entry{}
	}
	var uncertain []string
	for _, q := range r.queues {
		if q.unknown != nil || q.Plain() {
			uncertain = append(uncertain, q.Name)
		}
		if q.unknown == nil || r.Library != "" {
			continue
		}
		owned := false
		for _, l := range restorable {
			if l.Restorer.Keyless {
				name, _ := l.Format.NameOf(q.Name)
				r.queues = append(r.queues, &queueRestore{Queue: l.Make(r.DB, name)})
				owned = owned || l.Owns(q.Name)
			}
		}
		if !owned { // a list has no key while it is empty, either
			r.queues = append(r.queues, &queueRestore{Queue: plain.List.Make(r.DB, q.Name)})
		}
	}
	a := &Arrivals{restore: r, uncertain: uncertain, then: p.Then, add: add, targets: map[string][]*arrivalTarget{}}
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
	if isUnbound(&q.Queue) && q.Separator == "" {
		a.unbound = append(a.unbound, q)
	}
	a.queues = append(a.queues, q)
	for _, state := range []model.State{model.Waiting, model.Delayed} {
		sources, err := q.sources(a.then, state)
		if err != nil {
			return err
		}
		for _, s := range sources {
			if s.Key != "" && s.Part != model.OfAllQueues && (state == model.Waiting || q.Lib != plain.Leased) {
				a.targets[s.Key] = append(a.targets[s.Key], &arrivalTarget{q, state, nil})
			}
		}
	}
	if q.Lib.Restorer.Stores() {
		q.seen, err = q.idsIn(a.then, model.Waiting, model.Delayed, model.Running, model.Failed)
	}
	return err
}

// carries reports whether the jobs of a queue need what a command stores.
func (a *Arrivals) carries(name string, key []byte, ownDB bool) bool {
	return slices.ContainsFunc(a.queues, func(q *queueRestore) bool {
		return q.Lib.Restorer.Carries != nil && q.Lib.Restorer.Carries(name, key, ownDB)
	})
}

// See is given each command before it is applied. It reports whether Applied has to be called right after its transaction.
func (a *Arrivals) See(db int, args [][]byte) bool {
	name, own := string(args[0]), db == a.then.DB
	switch {
	case name == "FLUSHALL" || name == "FLUSHDB" && own:
		a.err = message.Errorf(message.ErrInvalid, "that period has a flush; restore until before:EVENT, and then from after:EVENT, with the ID that trivet restore lists without --at")
	case len(args) < 3:
	case name == "RESTORE" && a.carries(name, args[1], own):
		a.add(db, append(textsOfBytes(args), "REPLACE"))
	case a.carries(name, args[1], own):
		a.add(db, textsOfBytes(args))
	case !own:
	case name == "QUEUE|ADD" && len(args) > 3:
		a.push([][]byte{[]byte("LPUSH"), args[2]}, args[3:4], 1)
	case name == "HSET" && string(args[1]) == ledgerKey: // it ends a batch of an earlier restore, whose jobs are not new
		a.pending = slices.DeleteFunc(a.pending, func(j arrival) bool { return !j.Lib.Restorer.Stores() && !j.Lib.Restorer.ByID })
	case name == "HSET":
		a.lastHash = string(args[1])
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
	for _, q := range a.unbound {
		if key != q.Name && strings.HasPrefix(key, q.Name) {
			a.learn(q.Lib, q.Name, key, elements[0])
		}
	}
	for _, name := range a.uncertain {
		for element := range slices.Chunk(elements, words) {
			for _, l := range restorable {
				if _, known := a.restore.later[name]; !known && l.Restorer.QueueAt != nil && a.restore.considers(l) {
					a.learn(l, name, key, element[len(element)-1])
				}
			}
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
	for _, q := range a.queues {
		if q.Lib.Restorer.Registers == nil {
			continue
		}
		if register := q.Lib.Restorer.Registers(&q.Queue, key); register != nil {
			all = append(all, &arrivalTarget{q, model.Waiting, register})
		}
	}
	return all
}

// learn tells a queue by a job, since it may have left no other trace by the end of the period.
func (a *Arrivals) learn(l *model.Library, name, key string, job []byte) {
	if e, ok := l.Restorer.QueueAt(name, model.Addition{Key: key, Job: string(job), LastHash: a.lastHash}); ok {
		a.restore.later[name], a.Learned = a.restore.queueOf(l, e).Entry, true
	}
}

// isNew is false for a retry, for a delayed job that has become due, and for the job of another queue.
func (j arrival) isNew(c *wire.Client) bool {
	e := place.Element{Text: j.command[len(j.command)-1], Holder: place.FromBack}
	if !j.Lib.Restorer.ByID {
		return true
	}
	if j.Shared[j.state] != nil && j.Lib.QueueOf != nil && j.Lib.QueueOf(j.Entry, e.Text) != j.Local() {
		return false
	}
	if j.command[0] == "ZADD" {
		e.Holder = place.FromSorted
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
		if j := a.pending[i]; j.Lib.Restorer.Stores() {
			a.err = a.addStored(j)
		} else if j.isNew(a.then) {
			a.err = a.addWhole(j)
		}
	}
	a.pending = nil
	return a.err
}

func (a *Arrivals) addWhole(j arrival) error {
	if data := j.Lib.Restorer.Data; data != nil {
		store, err := data(a.then, &j.Queue, j.command[len(j.command)-1])
		if store == nil {
			return err
		}
		a.add(a.then.DB, store)
	}
	a.add(a.then.DB, j.command)
	return nil
}

// End looks once more for the queues that no library had at first.
func (a *Arrivals) End() error {
	r := a.restore
	var f catalog.Client
	for _, name := range a.uncertain {
		guess, guessed := r.later[name]
		delete(r.later, name)
		q, err := r.findNamed(&f, a.then, name)
		if err != nil {
			return err
		}
		if guessed {
			r.later[name] = guess
		}
		if q.unknown == nil && q.Lib != plain.List {
			r.later[name], a.Learned = q.Entry, true
		}
	}
	return nil
}

func (a *Arrivals) addStored(j arrival) error {
	id := j.command[len(j.command)-1]
	if foreign := j.Lib.Restorer.Foreign; foreign != nil && j.register != nil {
		if other, err := foreign(a.then, &j.Queue, id); other || err != nil {
			return err
		}
	}
	stamp, err := a.then.Text(j.readStamp(id)...)
	identity := model.Fingerprint(id, j.stampOf(stamp))
	if err != nil || stamp == "" || j.present[identity] > 0 {
		return err
	}
	j.present[identity]++
	if j.seen[model.Fingerprint(id)]++; j.seen[model.Fingerprint(id)] > 1 {
		if j.seen[model.Fingerprint(id)] == 2 {
			a.Shadowed = append(a.Shadowed, fmt.Sprintf("several jobs of %s had the ID %s, and only the first comes back; once it has run, restore a period that begins after it", message.Printable(j.Name), message.Printable(id)))
		}
		return nil
	}
	keys := j.Lib.Restorer.Keys(&j.Queue, id)
	for _, counter := range j.Lib.Restorer.Counters {
		keys = append(keys, j.Prefix+counter)
	}
	for _, key := range keys {
		commands, err := copyOf(a.then, key, func(int64) bool { return false }) // the plan counts what has expired
		if err != nil {
			return err
		}
		for _, command := range commands {
			a.add(a.then.DB, wire.Texts(command))
		}
	}
	if j.register != nil {
		a.add(a.then.DB, j.register)
	}
	a.add(a.then.DB, []string{"ZREM", j.Places[model.Completed][0].Key, id})
	a.add(a.then.DB, j.command)
	return nil
}
