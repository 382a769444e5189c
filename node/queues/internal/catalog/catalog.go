// Package catalog knows which queues there are. A Catalog answers QUEUE LIST on a node, and a Client asks it.
package catalog

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/trivetdb/trivet/node/queues/internal/libraries/plain"
	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
	"github.com/trivetdb/trivet/resp"
)

// TendInterval is how often [Catalog.Tend] is to be called.
const TendInterval = time.Second

const (
	// A scan that nobody waits for takes firstWork at once, which is all of it in most clusters, and then 1 % of a core.
	firstWork = 200 * time.Millisecond
	idleWork  = TendInterval / 100
	// askedWork is how long one request scans, well within the timeouts of clients.
	askedWork = 500 * time.Millisecond
)

// A Catalog knows the queues in a node's data, and answers QUEUE LIST. It searches the keys once, and from then on looks
// only at those that the node reports to it as an fsm.Watcher. Its methods may be called concurrently.
type Catalog struct {
	inbox
	open   func() wire.Do
	search Search

	turn     chan struct{} // held while using what follows
	index    *index
	scan     scan
	complete bool // the index has all queues of libraries
	sparse   bool // it may lack plain lists or streams that it has room for
	credit   time.Duration
}

// New returns a Catalog. Open returns a connection to the node's own data, without restrictions.
func New(open func() wire.Do, search Search) *Catalog {
	k := &Catalog{open: open, search: search, turn: make(chan struct{}, 1), index: newIndex(), credit: firstWork}
	k.Replaced()
	return k
}

func (k *Catalog) enter(ctx context.Context) error {
	select {
	case k.turn <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (k *Catalog) leave() { <-k.turn }

// Tend does some of the work that the next request would have to, and reports whether all queues are known.
func (k *Catalog) Tend(ctx context.Context) (complete bool) {
	if k.enter(ctx) != nil {
		return false
	}
	defer k.leave()
	if k.credit = min(k.credit+idleWork, firstWork); k.scan.done() && (k.sparse || k.index.hasRoomAgain()) && k.credit == firstWork {
		k.rescan()
	}
	if k.filling() {
		_ = k.readInbox() // a scan makes up for it
	}
	if k.credit > 0 {
		began := time.Now()
		_ = k.scanFor(k.credit) // the next call goes on
		k.credit -= min(time.Since(began), 2*firstWork)
	}
	return k.complete
}

func (k *Catalog) rescan() {
	k.scan, k.sparse = scan{}, false
	for _, q := range k.index.quotas {
		q.cut = false
	}
}

// newVisit is not for any one request, so it cannot be cancelled.
func (k *Catalog) newVisit() *visit {
	return k.index.visit(&wire.Client{Context: context.Background(), Conn: wire.Conn{Do: k.open()}})
}

func (k *Catalog) readInbox() error {
	m := k.take()
	if k.sparse = k.sparse || m.lostPlain; m.lost {
		k.complete = false
		k.rescan()
	}
	v := k.newVisit()
	for n := range m.notices {
		if n.kind == plain.Leases {
			v.insert(model.Entry{Lib: plain.Leased, DB: n.db, Name: n.key, Layout: model.UsualLayout})
		} else if v.addShown(n.db, n.key) {
			delete(m.notices, n)
		}
	}
	for n := range m.notices {
		if n.kind == "list" || n.kind == "stream" {
			v.addPlain(n)
		}
	}
	if v.err != nil {
		k.Replaced()
	}
	return v.err
}

func (k *Catalog) scanFor(d time.Duration) error {
	if k.scan.done() {
		return nil
	}
	for v, began := k.newVisit(), time.Now(); !k.scan.done() && time.Since(began) < d; {
		if err := k.scan.step(v, k.search); err != nil {
			return err
		}
	}
	k.complete = k.complete || k.scan.done()
	return nil
}

// Allowed reports whether a user may run a command in a database.
type Allowed = func(db int, command []string) bool

// Answer returns the reply to QUEUE LIST with some options. Allowed is nil for the node itself.
func (k *Catalog) Answer(ctx context.Context, options []string, allowed Allowed) (resp.Value, error) {
	options, withBytes := cutWithBytes(options)
	ask, ok := parseQuestion(options)
	if !ok {
		return resp.Err("ERR syntax error"), nil
	}
	if err := k.enter(ctx); err != nil {
		return resp.Nil, err
	}
	defer k.leave()
	err := k.readInbox()
	if err == nil && !k.complete {
		err = k.scanFor(askedWork)
	}
	if err != nil || !k.complete && (!ask.about || ask.similar) {
		return resp.List(), err
	}
	v := k.newVisit()
	if allowed != nil {
		v.c.Do, v.unrestricted = restrict(v.c.Do, allowed), k.newVisit().c
		v.hides = unlistable(allowed)
	}
	found := v.answer(ask)
	if !k.complete { // a library's queue is known by its own keys, but a plain list may turn out to be part of one
		if len(found.Found) == 0 || slices.ContainsFunc(found.Found, model.Finding.Plain) {
			return resp.List(), v.err
		}
		for i := range found.Found {
			found.Found[i].Alone = false
		}
	}
	if withBytes && v.err == nil {
		return found.encodeWithBytes(v.c)
	}
	return found.encode(), v.err
}

// unlistable returns a test whether a user may not list the keys of a database.
func unlistable(allowed Allowed) func(db int) bool {
	known := map[int]bool{}
	return func(db int) bool {
		if _, asked := known[db]; !asked {
			known[db] = !allowed(db, []string{"SCAN", "0"})
		}
		return known[db]
	}
}

var errHidden = errors.New("NOPERM hidden")

// restrict returns a connection with a user's permissions. It allows TYPE where SCAN is allowed, which tells no less.
func restrict(do wire.Do, allowed Allowed) wire.Do {
	hidden := unlistable(allowed)
	return guard(do, func(db int, command []string) bool {
		return command[0] == "TYPE" && !hidden(db) || allowed(db, command)
	})
}

// guard returns a connection that refuses what is not allowed in the selected database. It can always return to database 0.
func guard(do wire.Do, allowed Allowed) wire.Do {
	db := 0
	return func(ctx context.Context, args ...any) (any, error) {
		command := wire.Texts(args)
		selects := command[0] == "SELECT"
		if !(selects && command[1] == "0") && !allowed(db, command) {
			return nil, errHidden
		}
		v, err := do(ctx, args...)
		if selects && err == nil {
			db, err = strconv.Atoi(command[1])
		}
		return v, err
	}
}

// Restrict returns a connection to the node's own state that shows what a user would see on the Redis port. Do may be
// nil, and then so is the result.
func (k *Catalog) Restrict(do wire.Do, allowed Allowed) wire.Do {
	if do == nil {
		return nil
	}
	list := wire.Run(func(ctx context.Context, words ...string) (resp.Value, error) {
		return k.Answer(ctx, words[2:], allowed)
	})
	return guard(func(ctx context.Context, args ...any) (any, error) {
		if args[0] == "QUEUE" && args[1] == "LIST" {
			return list.Do(ctx, args...)
		}
		return do(ctx, args...)
	}, allowed)
}
