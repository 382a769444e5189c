//go:build redis

package redis

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/resp"
)

// This file has the allowances that depend on the data, and the reads that fetch that data.

const geoSearches = "GEOSEARCH GEORADIUS GEORADIUS_RO GEORADIUSBYMEMBER GEORADIUSBYMEMBER_RO"

// probe returns the read, if any, that must directly precede a command for a difference to be judged.
func probe(args []string) [][]string {
	switch name := nameOf(args); {
	case slices.Contains(strings.Fields(geoSearches), name) && has(args, "COUNT") && !has(args, "STORE", "STOREDIST"):
		return [][]string{slices.Concat(args, []string{"WITHDIST", "COUNT", "1000000"})} // the last COUNT applies
	case name == "XTRIM" && has(args, "MINID") && has(args, "~"):
		return [][]string{{"XINFO", "STREAM", args[1], "FULL", "COUNT", "0"}}
	}
	return nil
}

// sameButForTies allows a search with COUNT to order and choose differently among members at the same
// distance. Each hit must be one of the whole search, appear once, and be as far away as Redis's at that place.
func sameButForTies(d difference) bool {
	distances := map[string]string{} // by hit, in the form that the command asks for
	for _, hit := range d.probed.Elems {
		if len(hit.Elems) < 2 {
			return false
		}
		distance := text(hit.Elems[1])
		if !has(d.args, "WITHDIST") {
			hit = resp.List(slices.Delete(slices.Clone(hit.Elems), 1, 2)...)
		}
		if len(hit.Elems) == 1 {
			hit = hit.Elems[0]
		}
		distances[text(plainScores(hit, false))] = distance
	}
	ours := sorted(d.ours, 1)
	return probe(d.args) != nil && len(ours) > 0 && len(slices.Compact(ours)) == len(d.ours.Elems) &&
		slices.EqualFunc(d.theirs.Elems, d.ours.Elems, func(a, b resp.Value) bool {
			return distances[text(a)] != "" && distances[text(a)] == distances[text(b)]
		})
}

// trimsOneMoreNode allows XTRIM MINID ~ to remove a node that Redis keeps because it compares MINID with the
// node's last entry even if that is deleted. Then that node has all the remaining entries below MINID, and no others.
func trimsOneMoreNode(d difference) bool {
	const nodeEntries = 100
	entries, nodes := fieldsNamed(&d.probed, "entries"), fieldsNamed(&d.probed, "radix-tree-keys")
	if probe(d.args) == nil || len(entries) == 0 || len(nodes) == 0 {
		return false
	}
	minID, below := parseStreamID(after(d.args, "~")), int64(0)
	for _, entry := range entries[0].Elems {
		if id := parseStreamID(entry.Elems[0].Str); slices.Compare(id, minID) < 0 {
			below++
		}
	}
	limit, _ := strconv.ParseInt(after(d.args, "LIMIT"), 10, 64)
	more := d.ours.Int - d.theirs.Int
	return 0 < more && more < nodeEntries && d.ours.Int <= cmp.Or(limit, d.ours.Int) &&
		(d.ours.Int == below || d.ours.Int < below && has(d.args, "ACKED")) &&
		(below == int64(len(entries[0].Elems)) || nodes[0].Int > 1)
}

// after returns the argument that follows the last occurrence of a word, or "".
func after(args []string, word string) string {
	for i := len(args) - 1; i > 0; i-- {
		if strings.EqualFold(args[i-1], word) {
			return args[i]
		}
	}
	return ""
}

// parseStreamID returns the two numbers of an ID that Redis has accepted.
func parseStreamID(id string) []uint64 {
	ms, seq, _ := strings.Cut(strings.TrimLeft(id, " +"), "-")
	a, _ := strconv.ParseUint(ms, 10, 64)
	b, _ := strconv.ParseUint(seq, 10, 64)
	return []uint64{a, b}
}

// differenceAt has Redis answer a command and its probe. The caller fills in the other reply.
func differenceAt(r *client, line string) difference {
	d := difference{args: strings.Fields(line)}
	for _, args := range probe(d.args) {
		d.probed = r.do(args...)
	}
	d.theirs = r.do(d.args...)
	return d
}

func TestAllowancesOfGeoTies(t *testing.T) {
	r := startRedis(t)
	r.must(strings.Fields("GEOADD g 0.1 0 near 1 0 tie1 1 0 tie2 1 0 tie3 2 0 far 50 0 outside")...)
	const search = "GEOSEARCH g FROMLONLAT 0 0 BYRADIUS 500 km COUNT 3"
	d := differenceAt(r, search)
	for members, want := range map[string]bool{
		"near tie3 tie1": true, "near tie2 tie3": true,
		"near tie1 far": false, "tie1 near tie2": false, "tie1 tie2 tie3": false, "near tie1 tie1": false,
		"near tie1 outside": false, "near tie1 unknown": false, "near tie1": false, "near tie1 tie2 tie3": false,
	} {
		if d.ours = resp.Strs(strings.Fields(members)...); (d.allowed() != "") != want {
			t.Errorf("%s: allowed is %v", members, !want)
		}
	}
	for _, with := range []string{" WITHDIST", " WITHHASH", " WITHCOORD", " WITHCOORD WITHDIST WITHHASH"} {
		d := differenceAt(r, search+with)
		near, a, b := d.theirs.Elems[0], d.theirs.Elems[1], d.theirs.Elems[2]
		if d.ours = resp.List(near, b, a); d.allowed() == "" {
			t.Errorf("%s: another order of a tie is refused", with)
		}
		wrong := resp.List(slices.Concat(a.Elems[:1], near.Elems[1:])...)
		if d.ours = resp.List(near, b, wrong); d.allowed() != "" {
			t.Errorf("%s: a member with the details of another is allowed", with)
		}
	}
}

func TestAllowancesOfTrims(t *testing.T) {
	r := startRedis(t)
	for _, c := range []struct {
		entries int
		deleted string
		trim    string
		allowed int64 // the only other reply than Redis's, or -1
	}{
		{5, "5", "MINID ~ 5", 4},
		{5, "5", "MINID ~ 5 LIMIT 3", -1},
		{5, "5", "MINID ~ 3", -1},
		{5, "2", "MINID ~ 5", -1},
		{5, "5", "MINID ~ 6", -1},
		{5, "5", "MAXLEN ~ 1", -1},
		{250, "200", "MINID ~ 200", 199},
	} {
		r.must("DEL", "s")
		for i := range c.entries {
			r.must("XADD", "s", itoa(i+1), "f", "v")
		}
		r.must("XDEL", "s", c.deleted)
		d := differenceAt(r, "XTRIM s "+c.trim)
		for n := range int64(c.entries + 2) {
			if d.ours = resp.Int(n); n != d.theirs.Int && (d.allowed() != "") != (n == c.allowed) {
				t.Errorf("%+v: Redis answers %d, and for %d allowed is %v", c, d.theirs.Int, n, n != c.allowed)
			}
		}
	}
}
