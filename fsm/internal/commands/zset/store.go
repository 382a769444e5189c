package zset

import (
	"fmt"
	"math"
	"slices"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

var errWeight = resp.Err("ERR weight value is not a float")

// A scoreSource is an input of ZUNION and similar commands: a sorted set, or a set, whose
// members have the score 1.
type scoreSource struct {
	zset   *value.SortedSet
	set    *value.Set // used instead of zset unless nil
	weight float64
	tx     *exec.Tx
}

func (s *scoreSource) size() int {
	if s.set != nil {
		return s.set.Size()
	}
	return s.zset.Size()
}

// text returns the sum of the members' bytes.
func (s *scoreSource) text() int {
	if s.set != nil {
		return s.set.MemberBytes()
	}
	return s.zset.MemberBytes()
}

// search returns the steps of looking up a member of n bytes.
func (s *scoreSource) search(n int) int {
	if s.set != nil {
		return s.set.Search(n)
	}
	return cost.Lookup + cost.Read(n)
}

func (s *scoreSource) score(member string) (float64, bool) {
	if s.set != nil {
		return 1, s.set.Has(member)
	}
	return s.zset.Score(member)
}

// each calls do for each member until it returns false.
func (s *scoreSource) each(do func(value.Item) bool) {
	if s.set != nil {
		s.set.All(func(member string) bool { return do(value.Item{Score: 1, Member: member}) })
		return
	}
	s.zset.WalkByHash(s.tx.Loading, do)
}

// A combination has the arguments of ZUNION or a similar command.
type combination struct {
	sources []scoreSource
	add     func(a, b float64) float64 // SUM, MIN or MAX of two scores
	count   bool                       // AGGREGATE COUNT: each score counts as 1
	scores  bool                       // in the reply
	limit   int64                      // LIMIT of ZINTERCARD, 0 for none
	tx      *exec.Tx
}

// term returns what a score contributes before it is weighted.
func (c *combination) term(score float64) float64 {
	if c.count {
		return 1
	}
	return score
}

// addScores adds scores. Infinities of opposite sign give 0.
func addScores(a, b float64) float64 {
	if sum := a + b; !math.IsNaN(sum) {
		return sum
	}
	return 0
}

// Write the comparisons like this: the result for NaN or two zeros depends on it.

func minScore(a, b float64) float64 {
	if b < a {
		return b
	}
	return a
}

func maxScore(a, b float64) float64 {
	if b > a {
		return b
	}
	return a
}

// weigh multiplies a score by the weight. 0 times infinity is 0, as in Redis. The
// conversion rounds the product, so that no processor fuses it with a sum.
func (s *scoreSource) weigh(score float64) float64 {
	if score = float64(score * s.weight); math.IsNaN(score) {
		return 0
	}
	return score
}

// combineOptions are the options that a command accepts.
type combineOptions struct{ weights, scores, limit bool }

// parseCombination reads the number of keys, the keys and the options.
func parseCombination(tx *exec.Tx, name string, args [][]byte, takes combineOptions) (c combination, fail resp.Value) {
	n, ok := num.Parse(args[0])
	switch {
	case !ok:
		return c, errs.NotInteger
	case n < 1:
		return c, errNoInput(name)
	case n > int64(len(args)-1):
		return c, errs.Syntax
	}
	c.add, c.tx = addScores, tx
	for _, key := range args[1 : 1+n] {
		source, fail := sourceAt(tx, key)
		if fail.IsError() {
			return c, fail
		}
		if source.set != nil {
			tx.HoldContainer(source.set)
		} else {
			tx.HoldContainer(source.zset)
		}
		c.sources = append(c.sources, source)
	}
	return c, c.parseOptions(args[1+n:], takes)
}

// sourceAt returns the source at a key, an empty one if the key is missing.
func sourceAt(tx *exec.Tx, key []byte) (scoreSource, resp.Value) {
	if tx.Write && !tx.Reads {
		tx.Missing(key)
	}
	if o := tx.Peek(key); o != nil && o.Kind == keyspace.Set {
		return scoreSource{set: o.Value().(*value.Set), weight: 1}, resp.Nil
	}
	z, fail := MembersAt(tx, key)
	return scoreSource{zset: z, weight: 1, tx: tx}, fail
}

func (c *combination) parseOptions(args [][]byte, takes combineOptions) (fail resp.Value) {
	for len(args) > 0 {
		var ok bool
		used := 2
		switch word := args[0]; {
		case takes.weights && len(args) > len(c.sources) && resp.Is(word, "WEIGHTS"):
			used = 1 + len(c.sources)
			for i := range c.sources {
				if c.sources[i].weight, ok = ParseScore(args[1+i]); !ok {
					return errWeight
				}
			}
		case takes.weights && len(args) > 1 && resp.Is(word, "AGGREGATE"):
			if c.count = resp.Is(args[1], "COUNT") && c.tx.Has(level.WeightedCount); c.count {
				c.add = addScores
			} else if c.add = aggregate(args[1]); c.add == nil {
				return errs.Syntax
			}
		case takes.scores && resp.Is(word, "WITHSCORES"):
			c.scores, used = true, 1
		case takes.limit && len(args) > 1 && resp.Is(word, "LIMIT"):
			if c.limit, ok = num.Parse(args[1]); !ok || c.limit < 0 {
				return errs.Limit
			}
		default:
			return errs.Syntax
		}
		args = args[used:]
	}
	return resp.Nil
}

func aggregate(word []byte) func(a, b float64) float64 {
	switch {
	case resp.Is(word, "SUM"):
		return addScores
	case resp.Is(word, "MIN"):
		return minScore
	case resp.Is(word, "MAX"):
		return maxScore
	}
	return nil
}

// bySize sorts the sources by size, the smallest first. The order in which scores are
// added depends on it.
func (c *combination) bySize() {
	c.tx.Charge(cost.Sort(len(c.sources), 0))
	slices.SortStableFunc(c.sources, func(a, b scoreSource) int { return a.size() - b.size() })
}

// union adds up the scores of each member. The map only finds items; their order is that
// of the sources.
func (c *combination) union() []value.Item {
	c.bySize()
	var items []value.Item
	at := map[string]int{}
	for i := range c.sources {
		s := &c.sources[i]
		c.tx.Comparing(cost.Read(s.text()))
		c.tx.Charge(cost.Times(s.size(), cost.Insert) + cost.Read(s.text()))
		for it := range s.each {
			score := s.weigh(c.term(it.Score))
			if j, ok := at[it.Member]; ok {
				items[j].Score = c.add(items[j].Score, score)
			} else {
				c.tx.Hold(len(it.Member))
				at[it.Member] = len(items)
				items = append(items, value.Item{Score: score, Member: it.Member})
			}
		}
	}
	return items
}

// inter returns the intersection, at most limit items unless limit is 0.
func (c *combination) inter() (items []value.Item) {
	c.eachCommon(func(it value.Item) {
		c.tx.Hold(len(it.Member))
		items = append(items, it)
	})
	return items
}

// eachCommon calls do with the items of inter.
func (c *combination) eachCommon(do func(value.Item)) {
	c.bySize()
	found := int64(0)
	first := &c.sources[0]
	first.each(func(it value.Item) bool {
		c.tx.Charge(cost.Push)
		score := first.weigh(c.term(it.Score))
		for i := range c.sources[1:] {
			s := &c.sources[1+i]
			c.tx.Charge(s.search(len(it.Member)))
			other, ok := s.score(it.Member)
			if !ok {
				return true
			}
			score = c.add(score, float64(c.term(other)*s.weight)) // rounded: no fused multiply-add
		}
		do(value.Item{Score: score, Member: it.Member})
		found++
		return found != c.limit
	})
}

// diff keeps the scores of the first source.
func (c *combination) diff() []value.Item {
	var items []value.Item
	c.sources[0].each(func(it value.Item) bool {
		c.tx.Charge(cost.Push)
		for i := range c.sources[1:] {
			c.tx.Charge(c.sources[1+i].search(len(it.Member)))
			if _, ok := c.sources[1+i].score(it.Member); ok {
				return true
			}
		}
		c.tx.Hold(len(it.Member))
		items = append(items, it)
		return true
	})
	return items
}

// combineScored runs a command and returns its items in order. Args starts with the number
// of keys.
func combineScored(tx *exec.Tx, name string, args [][]byte, takes combineOptions, do func(*combination) []value.Item) (items []value.Item, scores bool, fail resp.Value) {
	c, fail := parseCombination(tx, name, args, takes)
	if fail.IsError() {
		return nil, false, fail
	}
	items = do(&c)
	ChargeSort(tx, items)
	slices.SortFunc(items, value.ByOrder)
	return items, c.scores, resp.Nil
}

// ChargeSort charges for sorting items.
func ChargeSort(tx *exec.Tx, items []value.Item) {
	tx.Charge(len(items))
	n := 0
	for i := range items {
		n += len(items[i].Member)
	}
	tx.ChargeSort(len(items), cost.Sort(len(items), n))
}

// listCombined returns the function of ZUNION, ZINTER or ZDIFF.
func listCombined(name string, weights bool, do func(*combination) []value.Item) exec.Func {
	return func(tx *exec.Tx, args [][]byte) resp.Value {
		items, scores, fail := combineScored(tx, name, args[1:], combineOptions{weights: weights, scores: true}, do)
		switch {
		case fail.IsError():
			return fail
		case scores:
			chargeScored(tx, items, 2)
			return resp.Couples(couples(items)...)
		}
		chargeScored(tx, items, 1)
		return listOf(items)
	}
}

// storeCombined is listCombined for the STORE form of these commands.
func storeCombined(name string, weights bool, do func(*combination) []value.Item) exec.Func {
	return func(tx *exec.Tx, args [][]byte) resp.Value {
		items, _, fail := combineScored(tx, name, args[2:], combineOptions{weights: weights}, do)
		if fail.IsError() {
			return fail
		}
		return StoreScored(tx, name, args[1], items)
	}
}

func zintercard(tx *exec.Tx, args [][]byte) resp.Value {
	c, fail := parseCombination(tx, "zintercard", args[1:], combineOptions{limit: true})
	if fail.IsError() {
		return fail
	}
	n, bytes := 0, 0
	c.eachCommon(func(it value.Item) { n, bytes = n+1, bytes+len(it.Member) })
	tx.Charge(n) // the charges of ChargeSort, which earlier levels have fixed
	tx.ChargeSort(n, cost.Sort(n, bytes))
	return resp.Int(int64(n))
}

func errNoInput(name string) resp.Value {
	return resp.Err(fmt.Sprintf("ERR at least 1 input key is needed for '%s' command", name))
}
