package payload

import (
	"errors"
	"slices"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/rdb"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// Errors of payloads.
var (
	errDumpClassic = spec.ErrorID("dump-classic").Reply()
	ErrChecksum    = resp.Err("ERR DUMP payload version or checksum are wrong")
	ErrFormat      = resp.Err("ERR Bad data format")
	errDumpLarge   = spec.ErrorID("dump-too-large").Reply()
	errDumpModule  = spec.ErrorID("dump-module").Reply()
)

// ToRDB converts an object for package rdb, which encodes it.
func ToRDB(tx *exec.Tx, o *keyspace.Object) (v rdb.Value, fail resp.Value) {
	switch c := o.Value().(type) {
	case nil, *value.LongString:
		v.Str = o.Text().String()
	case *value.List:
		v.Kind, v.Elems = rdb.List, make([]string, 0, c.Size())
		c.Each(0, func(_ int, s string) bool {
			v.Elems = append(v.Elems, s)
			return true
		})
	case *value.Set:
		v.Kind, v.Elems = rdb.Set, slices.AppendSeq(make([]string, 0, c.Size()), c.All)
	case *value.Hash:
		v.Kind, v.Elems = rdb.Hash, make([]string, 0, 2*c.Size())
		for e := range c.Each {
			v.Elems = append(v.Elems, e.Key, e.Val)
		}
	case *value.ExpiringHash:
		v, _ = ToRDB(tx, keyspace.New(keyspace.Hash, &c.Hash))
		if c.Due.Size() > 0 {
			for e := range c.Each {
				at, _ := c.Due.Score(e.Key)
				v.Deadlines = append(v.Deadlines, int64(at))
			}
		}
	case *value.SortedSet:
		v.Kind = rdb.ZSet
		c.Each(0, c.Size(), false, func(it value.Item) {
			v.Elems = append(v.Elems, it.Member)
			v.Scores = append(v.Scores, it.Score)
		})
	case *value.Stream:
		v.Kind, v.Stream = rdb.Streams, describeStream(tx, c)
	default:
		return v, errDumpClassic
	}
	return v, resp.Nil
}

// FromRDB converts a value of package rdb to an object, which may share v's memory. The
// payload comes from a client, and package rdb checks only its format: members that come
// twice are refused here.
func FromRDB(tx *exec.Tx, v *rdb.Value) (*keyspace.Object, resp.Value) {
	epoch := tx.Epoch()
	switch v.Kind {
	case rdb.String:
		return &keyspace.Object{Str: v.Str}, resp.Nil
	case rdb.List:
		d := value.NewList(epoch)
		for _, s := range v.Elems {
			d.PushBack(s)
		}
		return keyspace.New(keyspace.List, d), resp.Nil
	case rdb.Set:
		return buildSet(v, epoch)
	case rdb.Hash:
		h := value.NewHash(epoch)
		for i := 0; i < len(v.Elems); i += 2 {
			if !h.Put(v.Elems[i], v.Elems[i+1]) {
				return nil, ErrFormat
			}
		}
		if v.Deadlines != nil {
			return keyspace.New(keyspace.Hash, buildExpiring(h, v)), resp.Nil
		}
		return keyspace.New(keyspace.Hash, h), resp.Nil
	case rdb.ZSet:
		z := value.NewSortedSet(epoch)
		for i, member := range v.Elems {
			if _, twice := z.Score(member); twice {
				return nil, ErrFormat
			}
			z.Put(member, v.Scores[i])
		}
		return keyspace.New(keyspace.ZSet, z), resp.Nil
	}
	return buildStream(tx, v.Stream)
}

func buildExpiring(h *value.Hash, v *rdb.Value) *value.ExpiringHash {
	e := value.NewExpiringHash(h)
	for i, at := range v.Deadlines {
		if at != 0 {
			e.Due.Put(v.Elems[2*i], float64(at))
		}
	}
	return e
}

// buildSet keeps the order of a small set unless all members are integers, as Redis does.
func buildSet(v *rdb.Value, epoch uint64) (*keyspace.Object, resp.Value) {
	m := value.NewSet(epoch)
	for _, member := range v.Elems {
		if _, ok := num.Parse([]byte(member)); !ok || len(v.Elems) > value.MaxInts {
			m = value.NewMixedSet(epoch)
			break
		}
	}
	for _, member := range v.Elems {
		if !m.Add(member) {
			return nil, ErrFormat
		}
	}
	return keyspace.New(keyspace.Set, m), resp.Nil
}

// Parse returns the value in a DUMP payload, and charges for building it.
func Parse(tx *exec.Tx, payload []byte) (rdb.Value, resp.Value) {
	tx.Charge(cost.Made(len(payload)))
	if !tx.Has(level.FieldExpiry) && rdb.ExpiringDump(payload) {
		return rdb.Value{}, ErrFormat
	}
	parse := rdb.ParseDumpWithin
	if tx.Has(level.NewerDumps) {
		parse = rdb.ParseNewerDump
	}
	v, err := parse(payload, func(elems, bytes int) {
		if bytes > syntax.MaxString && tx.Bounded() {
			panic(limits.Exceeded{Reply: errDumpLarge})
		}
		tx.Charge(cost.Times(elems, cost.Element) + cost.Made(2*bytes)) // as they are, and as strings
	})
	switch {
	case errors.Is(err, rdb.ErrChecksum):
		return v, ErrChecksum
	case errors.Is(err, rdb.ErrTooLarge):
		return v, errDumpLarge
	case errors.Is(err, rdb.ErrForeign):
		return v, resp.Err(ErrFormat.Str + ": " + err.Error())
	case err != nil || v.Empty():
		return v, ErrFormat
	case v.ModuleData:
		return v, errDumpModule
	}
	tx.Charge(buildSteps(&v))
	return v, resp.Nil
}

// buildSteps returns the steps of building an object from v.
func buildSteps(v *rdb.Value) int {
	switch n := len(v.Elems); v.Kind {
	case rdb.List:
		return cost.Times(n, 2*cost.Element)
	case rdb.Set:
		return cost.Times(n, 2*cost.Lookup)
	case rdb.Hash:
		return cost.Times(n/2, 2*cost.Lookup) + cost.Times(len(v.Deadlines), 2*cost.Rank)
	case rdb.ZSet:
		return cost.Times(n, cost.Rank)
	case rdb.Streams:
		return streamSteps(v.Stream)
	}
	return 0
}
