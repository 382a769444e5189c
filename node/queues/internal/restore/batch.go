package restore

import (
	"cmp"
	"crypto/rand"
	_ "embed"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/trivetdb/trivet/node/queues/internal/message"
	"github.com/trivetdb/trivet/node/queues/internal/model"
	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// An item is what is restored atomically: a job, a small key, or a member of a large one.
type item struct {
	id    uint64 // the same at any moment
	name  string
	job   bool
	state model.State
	count *Count
	// ambiguous says that an equal job in the queue may be another one.
	ambiguous bool
	planned   func() // is called if a plan adds the item; may be nil
	// decide reads the present state, for which probes are sent ahead.
	probes [][]any
	decide func() (model.Decision, error)
}

func absent(key string) model.Guard { return model.Guard{Reply: "0", Command: []any{"EXISTS", key}} }

const (
	restoreItems = 200
	restoreBytes = 512 << 10
)

func (p *restorePass) add(it item) error {
	if p.batch = append(p.batch, it); len(p.batch) < restoreItems && p.Then.Received-p.read < restoreBytes {
		return nil
	}
	return p.flush()
}

func (p *restorePass) flush() error {
	batch := p.batch
	p.batch, p.read = nil, p.Then.Received
	var probes [][]any
	for _, it := range batch {
		probes = append(probes, it.probes...)
	}
	if err := p.Now.Prefetch(probes); err != nil {
		return err
	}
	defer p.Now.Forget()
	var todo []decided
	for _, it := range batch {
		d, err := it.decide()
		if err != nil && wire.WrongType(err) {
			d.Conflict = "has another type now"
		} else if err != nil {
			return err
		}
		number, known := p.restore.ledger.items[it.id]
		if d.Present && it.ambiguous && !known {
			d = model.Decision{Conflict: "has equal jobs now, which may be newer ones"}
		}
		adds := !d.Present && !d.Expired && d.Conflict == "" && (!known || p.restore.Again)
		if p.flows != nil {
			p.flows.note(it, d, adds)
		}
		if adds && !p.Writes && it.planned != nil {
			it.planned()
		}
		switch {
		case d.Present && it.job && p.Writes && !known: // the ledger also lists the jobs that are still queued
			todo = append(todo, decided{it, model.Decision{Present: true}})
		case d.Present:
			it.count.record(it, d)
		case known && number >= p.restore.ledger.planned:
			it.count.record(it, model.Decision{Renamed: d.Renamed, Present: !p.restore.ledger.own[number]})
		case known && !p.restore.Again:
			it.count.Before++
		case d.Expired || d.Conflict != "" || !p.Writes:
			it.count.record(it, d)
		default:
			todo = append(todo, decided{it, d})
		}
	}
	p.Now.Forget()
	return p.restore.ledger.write(p.Now, todo)
}

type decided struct {
	item
	model.Decision
}

func (n *Count) record(it item, d model.Decision) {
	switch {
	case d.Present:
		n.Present++
	case d.Expired:
		n.Expired++
	case d.Conflict != "":
		n.Conflicts++
		example := fmt.Sprintf("%.200s %s", message.Printable(it.name), d.Conflict)
		if len(n.Examples) < maxExamples && !slices.Contains(n.Examples, example) {
			n.Examples = append(n.Examples, example)
		}
	case d.Renamed:
		n.Renamed++
		fallthrough
	default:
		n.Added[it.state]++
	}
}

// A ledger is a hash in the restored database. Each batch adds a field with the IDs of its items, so none is restored twice.
// Seven random bytes follow them, which tell the batches of one restore from those of another.
type ledger struct {
	items   map[uint64]int32 // with the number of the last batch that had each
	batches int32
	planned int32 // the first batch since the plan
	nonce   string
	own     map[int32]bool // the batches that end with it
}

const (
	ledgerKey  = "trivet:restored"
	ledgerLife = 7 * 24 * time.Hour
)

//go:embed restore.lua
var restoreLua string

// load reads in a script that may write, so that a node that lags cannot answer. It ignores the batches that
// the earlier state has too, since they have undone an earlier loss.
func (l *ledger) load(c, then *wire.Client) error {
	const readFields = "return redis.call('HMGET', KEYS[1], unpack(ARGV))"
	l.nonce, l.own = cmp.Or(l.nonce, rand.Text()[:7]), map[int32]bool{}
	for l.items, l.batches = map[uint64]int32{}, 0; ; {
		args := []any{"EVAL", readFields, 1, ledgerKey}
		for i := range int32(100) {
			args = append(args, l.batches+i)
		}
		fields, err := c.Texts(args...)
		if err != nil || len(fields) == 0 {
			return err
		}
		for _, ids := range fields {
			if ids == "" {
				l.planned = min(l.planned, l.batches) // after another flush
				return nil
			}
			old, err := then.Text("HGET", ledgerKey, l.batches)
			if err != nil {
				return err
			}
			for b := []byte(ids); len(b) >= 8 && ids != old; b = b[8:] {
				l.items[binary.BigEndian.Uint64(b)] = l.batches
			}
			l.own[l.batches] = strings.HasSuffix(ids, l.nonce)
			l.batches++
		}
	}
}

func (l *ledger) write(c *wire.Client, todo []decided) error {
	if len(todo) == 0 {
		return nil
	}
	args := []any{"EVAL", restoreLua, 1, ledgerKey, l.batches, int(ledgerLife.Seconds()), l.nonce}
	for _, d := range todo {
		args = append(args, string(binary.BigEndian.AppendUint64(nil, d.id)), len(d.Guards), len(d.Commands))
		for _, g := range d.Guards {
			args = append(append(args, g.Reply, len(g.Command)), g.Command...)
		}
		for _, command := range d.Commands {
			args = append(append(args, len(command)), command...)
		}
	}
	replies, err := c.Texts(args...)
	if err != nil {
		return err
	}
	if len(replies) != len(todo)+1 {
		return errors.New("the server's reply to a batch is incomplete")
	}
	for i, d := range todo {
		d.Conflict = replies[i+1]
		d.count.record(d.item, d.Decision)
	}
	batches, err := strconv.ParseInt(replies[0], 10, 32)
	l.batches = int32(batches)
	return err
}
