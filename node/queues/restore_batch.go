package queues

import (
	"cmp"
	"crypto/rand"
	_ "embed"
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"
)

// An item is what is restored atomically: a job, a small key, or a member of a large one.
type item struct {
	id    uint64 // the same at any moment
	name  string
	job   bool
	state State
	count *RestoreCount
	// decide reads the present state, for which probes are sent ahead.
	probes [][]any
	decide func() (decision, error)
}

// A decision has commands, or else says why there are none.
type decision struct {
	guards                    []guard
	commands                  [][]any
	present, expired, renamed bool
	conflict                  string
	parts                     []chordPart
	gone                      []string // the keys of jobs that this one waits for, and that have ended since
	formerParent              string   // the key of a job that has stopped waiting for this one
}

// A guard is a read whose reply must not have changed.
type guard struct {
	reply   string
	command []any
}

func absent(key string) guard { return guard{"0", []any{"EXISTS", key}} }

func fingerprint(words ...string) uint64 {
	h := xxhash.New()
	for _, word := range words {
		h.Write(binary.AppendUvarint(nil, uint64(len(word))))
		h.WriteString(word)
	}
	return h.Sum64()
}

const (
	restoreItems = 200
	restoreBytes = 512 << 10
)

func (p *restorePass) add(it item) error {
	if p.batch = append(p.batch, it); len(p.batch) < restoreItems && p.then.received-p.read < restoreBytes {
		return nil
	}
	return p.flush()
}

func (p *restorePass) flush() error {
	batch := p.batch
	p.batch, p.read = nil, p.then.received
	var probes [][]any
	for _, it := range batch {
		probes = append(probes, it.probes...)
	}
	if err := p.now.prefetch(probes); err != nil {
		return err
	}
	defer p.now.forget()
	var todo []decided
	for _, it := range batch {
		d, err := it.decide()
		if err != nil && wrongType(err) {
			d.conflict = "has another type now"
		} else if err != nil {
			return err
		}
		number, known := p.ledger.items[it.id]
		if p.flows != nil {
			p.flows.note(it, d, !d.present && !d.expired && d.conflict == "" && (!known || p.Again))
		}
		switch {
		case d.present && it.job && p.writes && !known: // the ledger also lists the jobs that are still queued
			todo = append(todo, decided{it, decision{present: true}})
		case d.present:
			it.count.record(it, d)
		case known && number >= p.ledger.planned:
			it.count.record(it, decision{renamed: d.renamed, present: !p.ledger.own[number]})
		case known && !p.Again:
			it.count.Before++
		case d.expired || d.conflict != "" || !p.writes:
			it.count.record(it, d)
		default:
			todo = append(todo, decided{it, d})
		}
	}
	p.now.forget()
	return p.ledger.write(p.now, todo)
}

type decided struct {
	item
	decision
}

func (n *RestoreCount) record(it item, d decision) {
	switch {
	case d.present:
		n.Present++
	case d.expired:
		n.Expired++
	case d.conflict != "":
		if n.Conflicts++; len(n.Examples) < maxExamples {
			n.Examples = append(n.Examples, fmt.Sprintf("%.200s %s", printable(it.name), d.conflict))
		}
	case d.renamed:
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

//go:embed lua/restore.lua
var restoreLua string

// load reads in a script that may write, so that a node that lags cannot answer. It ignores the batches that
// the earlier state has too, since they have undone an earlier loss.
func (l *ledger) load(c, then *client) error {
	const readFields = "return redis.call('HMGET', KEYS[1], unpack(ARGV))"
	l.nonce, l.own = cmp.Or(l.nonce, rand.Text()[:7]), map[int32]bool{}
	for l.items, l.batches = map[uint64]int32{}, 0; ; {
		args := []any{"EVAL", readFields, 1, ledgerKey}
		for i := range int32(100) {
			args = append(args, l.batches+i)
		}
		fields, err := c.texts(args...)
		if err != nil || len(fields) == 0 {
			return err
		}
		for _, ids := range fields {
			if ids == "" {
				l.planned = min(l.planned, l.batches) // after another flush
				return nil
			}
			old, err := then.text("HGET", ledgerKey, l.batches)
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

func (l *ledger) write(c *client, todo []decided) error {
	if len(todo) == 0 {
		return nil
	}
	args := []any{"EVAL", restoreLua, 1, ledgerKey, l.batches, int(ledgerLife.Seconds()), l.nonce}
	for _, d := range todo {
		args = append(args, string(binary.BigEndian.AppendUint64(nil, d.id)), len(d.guards), len(d.commands))
		for _, g := range d.guards {
			args = append(append(args, g.reply, len(g.command)), g.command...)
		}
		for _, command := range d.commands {
			args = append(append(args, len(command)), command...)
		}
	}
	replies, err := c.texts(args...)
	if err != nil {
		return err
	}
	if len(replies) != len(todo)+1 {
		return errors.New("the server's reply to a batch is incomplete")
	}
	for i, d := range todo {
		d.conflict = replies[i+1]
		d.count.record(d.item, d.decision)
	}
	batches, err := strconv.ParseInt(replies[0], 10, 32)
	l.batches = int32(batches)
	return err
}
