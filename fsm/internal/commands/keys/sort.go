package keys

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/hash"
	"github.com/trivetdb/trivet/fsm/internal/commands/str"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

var errSortScore = resp.Err("ERR One or more scores can't be converted into double")

// sortOptions are the options of SORT.
type sortOptions struct {
	by, store    []byte // nil if not given
	get          [][]byte
	start, count int64 // a negative count means all
	desc, alpha  bool
}

func parseSortOptions(tx *exec.Tx, args [][]byte, readOnly bool) (opt sortOptions, fail resp.Value) {
	opt.count = -1
	for i := 0; i < len(args) && !fail.IsError(); i++ {
		left := len(args) - i - 1
		switch word := args[i]; {
		case resp.Is(word, "ASC"):
			opt.desc = false
		case resp.Is(word, "DESC"):
			opt.desc = true
		case resp.Is(word, "ALPHA"):
			opt.alpha = true
		case resp.Is(word, "LIMIT") && left >= 2:
			opt.start, opt.count, fail = syntax.Interval(args[i+1:])
			i += 2
		case resp.Is(word, "STORE") && left >= 1 && !readOnly:
			i++
			opt.store = args[i]
		case resp.Is(word, "BY") && left >= 1:
			i++
			if !opt.unsorted() || !tx.Has(level.Redis8Arguments) { // as in Redis, no later BY turns sorting on again
				opt.by = args[i]
			}
		case resp.Is(word, "GET") && left >= 1:
			i++
			opt.get = append(opt.get, args[i])
		default:
			return opt, errs.Syntax
		}
	}
	return opt, fail
}

// unsorted reports whether the elements keep their order: BY without a * gives all of them
// the same weight.
func (opt *sortOptions) unsorted() bool { return opt.by != nil && !bytes.Contains(opt.by, []byte("*")) }

func sortKey(tx *exec.Tx, args [][]byte) resp.Value {
	readOnly := resp.Is(args[0], "SORT_RO")
	opt, fail := parseSortOptions(tx, args[2:], readOnly)
	if fail.IsError() {
		return fail
	}
	tx.Missing(args[1])
	o := tx.Get(args[1])
	if o != nil && o.Kind != keyspace.List && o.Kind != keyspace.Set && o.Kind != keyspace.ZSet {
		return errs.WrongType
	}
	keep := opt.unsorted()
	if keep && o != nil && o.Kind == keyspace.Set && (opt.store != nil || tx.InScript) {
		// As in Redis, since there the order of a set differs between replicas.
		keep, opt.alpha, opt.by = false, true, nil
	}
	elems := []string{}
	if o != nil {
		n := o.Length()
		from, to := opt.limits(n)
		if keep {
			elems = inOrder(tx, o, opt.desc, from, to)
		} else if elems, fail = sortElements(tx, inOrder(tx, o, false, 0, n), &opt); fail.IsError() {
			return fail
		} else {
			elems = elems[from:to]
		}
	}
	if opt.store != nil {
		return storeSorted(tx, elems, &opt)
	}
	if opt.get == nil {
		tx.Release()
	}
	values := cost.Times(len(elems), max(1, len(opt.get)))
	reply := tx.NewReply(values)
	found := make([]resp.Value, 0, values)
	for _, elem := range elems {
		if opt.get == nil {
			found = append(found, reply.Str(elem))
		}
		for _, pattern := range opt.get {
			v := resp.Nil
			if s, ok := substitute(tx, pattern, elem); ok {
				v = reply.Str(s)
			}
			found = append(found, v)
		}
	}
	return resp.List(found...)
}

// limits returns the range that LIMIT selects of n elements.
func (opt *sortOptions) limits(n int) (from, to int) {
	size := int64(n)
	start := min(max(opt.start, 0), size)
	end := size
	if opt.count >= 0 {
		end = start + min(opt.count, size-start)
	}
	return int(start), int(end)
}

// inOrder returns a range of the elements in their own order. Back reverses it, except for
// sets.
func inOrder(tx *exec.Tx, o *keyspace.Object, back bool, from, to int) []string {
	tx.Charge(cost.Times(to-from, cost.Element) + cost.Lookup)
	elems := make([]string, 0, to-from)
	if from == to {
		return elems
	}
	add := func(_ int, s string) bool {
		tx.Hold(len(s))
		elems = append(elems, s)
		return len(elems) < to-from
	}
	switch c := o.Value().(type) {
	case *value.List:
		if back {
			c.Walk(c.Size()-1-from, true, tx.Loading, add)
		} else {
			c.Walk(from, false, tx.Loading, add)
		}
	case *value.SortedSet:
		if back {
			from, to = c.Size()-to, c.Size()-from
		}
		c.Walk(from, to, back, tx.Loading, func(it value.Item) { add(0, it.Member) })
	case *value.Set:
		tx.Charge(cost.Times(from, cost.Element))
		at := 0
		c.All(func(member string) bool {
			at++
			return at <= from || add(at, member)
		})
	}
	return elems
}

// A sortItem is an element and its weight.
type sortItem struct {
	elem   string
	score  float64 // without ALPHA
	weight string  // with ALPHA
	absent bool    // no weight: sorts first
	place  int     // before sorting
}

// sortMoves is how much more a stable sort costs.
const sortMoves = 2

// sortElements sorts elements. Strings compare by bytes, as in Redis with the locale C.
func sortElements(tx *exec.Tx, elems []string, opt *sortOptions) ([]string, resp.Value) {
	tx.Charge(cost.Times(len(elems), cost.Push))
	items := make([]sortItem, len(elems))
	numbers, compared := true, 0
	for i, elem := range elems {
		it := sortItem{elem: elem, weight: elem, place: i}
		if opt.by != nil {
			var ok bool
			it.weight, ok = substitute(tx, opt.by, elem)
			it.absent = !ok
			tx.Hold(len(it.weight))
		}
		compared += len(it.weight)
		if !opt.alpha && !it.absent {
			tx.Charge(cost.Push + cost.Made(len(it.weight)))
			var ok bool
			it.score, ok = sortScore(tx, it.weight)
			numbers = numbers && ok
		}
		items[i] = it
	}
	if !numbers { // after reading all weights, as in Redis, so that each missing key is notified
		return nil, errSortScore
	}
	tx.ChargeSort(len(items), cost.Times(sortMoves, cost.Sort(len(items), compared)))
	order := numerically
	if opt.alpha {
		order = alphabetically
	}
	sign := 1
	if opt.desc {
		sign = -1
	}
	sorted := make([]*sortItem, len(items))
	for i := range items {
		sorted[i] = &items[i]
	}
	slices.SortFunc(sorted, func(a, b *sortItem) int {
		if c := order(a, b); c != 0 {
			return sign * c
		}
		return a.place - b.place
	})
	for i, it := range sorted {
		elems[i] = it.elem
	}
	return elems, resp.Nil
}

func numerically(a, b *sortItem) int {
	if a.score == b.score {
		return strings.Compare(a.elem, b.elem)
	}
	return cmp.Compare(a.score, b.score)
}

func alphabetically(a, b *sortItem) int {
	switch {
	case a.absent && b.absent:
		return 0
	case a.absent:
		return -1
	case b.absent:
		return 1
	}
	return strings.Compare(a.weight, b.weight)
}

// sortScore reads a weight. Below level 4 it is as lenient as C's strtod: leading blanks are
// skipped, an empty string is 0, and a zero byte ends it. So it is for a primary, which may be Redis 7.2.
func sortScore(tx *exec.Tx, s string) (float64, bool) {
	if !tx.Has(level.Redis8Arguments) || tx.FromPrimary {
		if s, _, _ = strings.Cut(s, "\x00"); s == "" {
			return 0, true
		}
		s = strings.TrimLeft(s, " \t\n\v\f\r")
	}
	score, fits, ok := syntax.Strtod(s)
	return score, fits && ok
}

// substitute replaces the * in a pattern by elem and returns the string at that key, or in
// the field of the hash there. The pattern # is elem itself.
func substitute(tx *exec.Tx, pattern []byte, elem string) (string, bool) {
	tx.Charge(cost.Element)
	if string(pattern) == "#" {
		return elem, true
	}
	tx.Charge(cost.Lookup + cost.Made(2*len(pattern)+len(elem)))
	before, after, ok := strings.Cut(string(pattern), "*")
	if !ok {
		return "", false
	}
	field := ""
	if key, name, arrow := strings.Cut(after, "->"); arrow && name != "" {
		after, field = key, name
	}
	name := []byte(before + elem + after)
	tx.Missing(name)
	o := tx.Get(name)
	switch {
	case o == nil:
		return "", false
	case field == "":
		if !keyspace.IsString(o) {
			return "", false
		}
		tx.Loading(o.TextLen())
		t := o.Text()
		return str.FlatText(tx, t, 0, t.Len()), true
	}
	if o.Kind != keyspace.Hash {
		return "", false
	}
	h := hash.In(tx, o)
	tx.Charge(h.Search(len(field)))
	return h.Value(tx, field)
}

// storeSorted runs STORE. Missing values of GET become empty strings.
func storeSorted(tx *exec.Tx, elems []string, opt *sortOptions) resp.Value {
	tx.Charge(cost.Times(cost.Times(len(elems), max(1, len(opt.get))), cost.Push))
	d := value.NewList(tx.Epoch())
	for _, elem := range elems {
		if opt.get == nil {
			d.PushBack(elem)
		}
		for _, pattern := range opt.get {
			s, _ := substitute(tx, pattern, elem)
			tx.Hold(len(s))
			d.PushBack(s)
		}
	}
	if d.Size() == 0 {
		if tx.Remove(opt.store) {
			tx.NotifyDeleted(opt.store)
		}
		return resp.Int(0)
	}
	tx.Derives(keyspace.Key{DB: tx.DB, Name: string(opt.store)})
	tx.Put(opt.store, keyspace.New(keyspace.List, d))
	tx.Notify(notify.List, "sortstore", opt.store)
	return resp.Int(int64(d.Size()))
}
