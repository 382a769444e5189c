package spec

import (
	"bytes"
	"slices"

	"github.com/trivetdb/trivet/resp"
)

// A Finder finds keys whose positions depend on options. KeysOf, KeySpecs and CallOf each
// use one of its functions.
type Finder struct {
	keys    func(args [][]byte) []int // their positions; nil for none
	specs   func(r *Row) []KeySpec    // the key specifications of the row, for COMMAND
	pattern func(args [][]byte) int   // the position of a pattern for more keys, 0 for none; may be nil
}

var (
	// afterStreams is for XREAD: the first half of the arguments after STREAMS.
	afterStreams = &Finder{keysAfterStreams, func(r *Row) []KeySpec {
		return []KeySpec{{Use: r.uses()[0], Index: r.fewest() - 3, Keyword: "STREAMS", Last: -1, Step: 1, Part: 2}}
	}, nil}
	// afterStore is for GEORADIUS: a second key after STORE or STOREDIST.
	afterStore = &Finder{keyAfterStore, func(r *Row) []KeySpec {
		uses := r.uses()
		return []KeySpec{
			{Use: uses[0], Index: r.Keys.First, Step: 1},
			{Use: uses[1], Index: r.fewest(), Keyword: "STORE", Step: 1},
			{Use: uses[1], Index: r.fewest(), Keyword: "STOREDIST", Step: 1},
		}
	}, nil}
	// ofSort and ofReadOnlySort are for SORT, which has options in any order and patterns
	// for keys.
	ofSort         = &Finder{keyAfterSortStore, sortSpecs, SortPattern}
	ofReadOnlySort = &Finder{nil, sortSpecs, SortPattern}
)

// keysAfterStreams returns no keys if there is an odd number of arguments after STREAMS,
// which is an error of the command.
func keysAfterStreams(args [][]byte) []int {
	for i := 1; i < len(args); i++ {
		switch {
		case resp.Is(args[i], "BLOCK"), resp.Is(args[i], "COUNT"), resp.Is(args[i], "CLAIM"):
			i++
			continue
		case resp.Is(args[i], "GROUP"):
			i += 2
			continue
		case !resp.Is(args[i], "STREAMS"):
			continue
		}
		var keys []int
		if n := len(args) - i - 1; n%2 == 0 {
			for k := range n / 2 {
				keys = append(keys, i+1+k)
			}
		}
		return keys
	}
	return nil
}

func keyAfterStore(args [][]byte) (at []int) {
	for i := 5; i+1 < len(args); i++ {
		if resp.Is(args[i], "STORE") || resp.Is(args[i], "STOREDIST") {
			i++
			at = []int{i} // the last one counts
		}
	}
	return at
}

func keyAfterSortStore(args [][]byte) (at []int) {
	for i := 2; i < len(args); i++ {
		switch {
		case resp.Is(args[i], "LIMIT"):
			i += 2
		case resp.Is(args[i], "GET"), resp.Is(args[i], "BY"):
			i++
		case resp.Is(args[i], "STORE") && i+1 < len(args):
			at = []int{i + 1}
		}
	}
	return at
}

// sortSpecs shows the keys of patterns as one without a rule: clients cannot find them.
func sortSpecs(r *Row) []KeySpec {
	uses := r.uses()
	specs := []KeySpec{{Use: uses[0], Index: r.Keys.First, Step: 1}, {Use: reads}}
	for _, use := range uses[1:] {
		specs = append(specs, KeySpec{Use: use})
	}
	return specs
}

// SortPattern returns the position of the first pattern of SORT that reads other keys, or
// 0.
func SortPattern(args [][]byte) int {
	for i := 2; i+1 < len(args); i++ {
		by := resp.Is(args[i], "BY") && bytes.IndexByte(args[i+1], '*') >= 0
		if by || resp.Is(args[i], "GET") && string(args[i+1]) != "#" {
			return i + 1
		}
	}
	return 0
}

// Said reports whether an option is among the arguments from an index on.
func Said(args [][]byte, from int, option string) bool {
	return slices.ContainsFunc(args[min(from, len(args)):], func(arg []byte) bool { return resp.Is(arg, option) })
}

// Conditions are the options of SET and DELEX that compare the present value.
var Conditions = []string{"IFEQ", "IFNE", "IFDEQ", "IFDNE"}

// Functions for Row.UseOf. They return 0 if the row's Uses apply.

func useOfSet(args [][]byte) KeyUse {
	if len(args) > 3 && (Said(args, 3, "GET") || slices.ContainsFunc(Conditions, func(word string) bool { return Said(args, 3, word) })) {
		return 0
	}
	return overwrites
}

func useOfDelex(args [][]byte) KeyUse {
	if len(args) == 2 {
		return removes
	}
	return 0
}

func useOfBitfield(args [][]byte) KeyUse {
	if Said(args, 2, "SET") || Said(args, 2, "INCRBY") {
		return 0
	}
	return reads
}
