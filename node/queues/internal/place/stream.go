package place

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/node/queues/internal/wire"
)

// A group is a consumer group of a stream.
type group struct {
	name, last string
	lag        int64 // -1 if the server does not know it, as after some deletions
	pending    int64
}

func groupsOf(c *wire.Client, key string) (all []group, _ error) {
	v, err := c.Call("XINFO", "GROUPS", key)
	if err != nil && strings.Contains(err.Error(), "no such key") {
		return nil, nil
	}
	list, _ := v.([]any)
	for _, e := range list {
		f := wire.Pairs(e)
		lag, known := f["lag"].(int64)
		if !known {
			lag = -1
		}
		pending, _ := f["pending"].(int64)
		all = append(all, group{wire.Text(f["name"]), wire.Text(f["last-delivered-id"]), lag, pending})
	}
	return all, err
}

// compareIDs orders the IDs of stream entries.
func compareIDs(a, b string) int {
	split := func(id string) (ms, sequence uint64) {
		first, second, _ := strings.Cut(id, "-")
		ms, _ = strconv.ParseUint(first, 10, 64)
		sequence, _ = strconv.ParseUint(second, 10, 64)
		return ms, sequence
	}
	a1, a2 := split(a)
	b1, b2 := split(b)
	return cmp.Or(cmp.Compare(a1, b1), cmp.Compare(a2, b2))
}

// slowest returns the group that has read the least. Without groups, nothing was read.
func slowest(c *wire.Client, key string) (group, error) {
	groups, err := groupsOf(c, key)
	if err != nil {
		return group{}, err
	}
	if len(groups) == 0 {
		n, err := c.Length(key)
		return group{last: "0", lag: n}, err
	}
	return slices.MinFunc(groups, func(a, b group) int { return compareIDs(a.last, b.last) }), nil
}

// lagOf returns the number of entries that a group has not read. If the server does not know it,
// this counts the unread or the read entries, whichever are few, and otherwise estimates.
func lagOf(c *wire.Client, key string, g group) (int64, error) {
	const few, step = 1000, 100
	if g.lag == 0 {
		return 0, nil
	}
	if g.lag > 0 { // it rests on a count that a client, or data level 3 after a trim, may have left too low
		next, err := entries(c, "XRANGE", key, "("+g.last, "+", "COUNT", 1)
		if err != nil && !wire.Fatal(err) && !wire.Denied(err) { // there is such an entry, and it is too large to read
			return g.lag, nil
		}
		return g.lag * int64(len(next)), err
	}
	count := func(after, to string) (n int64, _ error) {
		for n < few {
			found, err := entries(c, "XRANGE", key, "("+after, to, "COUNT", step)
			if n += int64(len(found)); err != nil || len(found) < step || found[step-1].ID == to {
				return n, err
			}
			after = found[step-1].ID
		}
		return n, nil
	}
	unread, err := count(g.last, "+")
	if err != nil || unread < few {
		return unread, err
	}
	read, err := count("0", g.last)
	if err != nil {
		return 0, err
	}
	length, err := c.Length(key)
	return max(length-max(read, g.pending), unread), err
}

// Unread is the place of a stream's entries that its slowest group has not read.
func Unread(key string) Place {
	return Place{{
		Key: key,
		Count: func(c *wire.Client) (int64, error) {
			g, err := slowest(c, key)
			if err != nil {
				return 0, err
			}
			return lagOf(c, key, g)
		},
		Read: func(c *wire.Client, from Position, n int, _ bool) ([]Element, error) {
			g, err := slowest(c, key)
			if err != nil {
				return nil, err
			}
			last, skip := g.last, from.Index
			if from.Anchored {
				last, skip = slices.MaxFunc([]string{last, from.anchor}, compareIDs), 0
			}
			for skip > 0 {
				found, err := entries(c, "XRANGE", key, "("+last, "+", "COUNT", min(skip, MaxBatch))
				if err != nil || len(found) == 0 {
					return nil, err
				}
				last, skip = found[len(found)-1].ID, skip-int64(len(found))
			}
			all, err := entries(c, "XRANGE", key, "("+last, "+", "COUNT", n)
			for i := range all {
				all[i].Holder, all[i].After = FromStream, Position{anchor: all[i].ID, Anchored: true}
			}
			return all, err
		},
	}}
}

// InProgress returns the IDs between two entries that some group has read and not acknowledged.
// An entry can wait for one group while another one works on it.
func InProgress(c *wire.Client, key, first, last string) (map[string]bool, error) {
	groups, err := groupsOf(c, key)
	ids := map[string]bool{}
	for _, g := range groups {
		if g.pending == 0 || compareIDs(g.last, first) < 0 {
			continue
		}
		v, err := c.Call("XPENDING", key, g.name, first, last, g.pending+MaxBatch)
		if err != nil {
			return nil, err
		}
		list, _ := v.([]any)
		for _, e := range list {
			if fields := wire.Texts(e); len(fields) > 0 {
				ids[fields[0]] = true
			}
		}
	}
	return ids, err
}

// Pending is the place of a stream's entries that were read and not acknowledged.
func Pending(key string) Place {
	return Computed(
		func(c *wire.Client) (sum int64, _ error) {
			groups, err := groupsOf(c, key)
			for _, g := range groups {
				sum += g.pending
			}
			return sum, err
		},
		func(c *wire.Client, n int) (all []Element, _ error) {
			groups, err := groupsOf(c, key)
			for _, g := range groups {
				v, err := c.Call("XPENDING", key, g.name, "-", "+", n-len(all))
				if err != nil {
					return nil, err
				}
				list, _ := v.([]any)
				for _, e := range list {
					if ids := wire.Texts(e); len(ids) > 0 {
						found, err := entries(c, "XRANGE", key, ids[0], ids[0])
						if err != nil {
							return nil, err
						}
						all = append(all, found...)
					}
				}
				if len(all) >= n {
					break
				}
			}
			return all, err
		},
	)
}

// entries reads a stream's entries: the only field's value, or all fields as JSON.
func entries(c *wire.Client, args ...any) ([]Element, error) {
	v, err := c.Call(args...)
	list, _ := v.([]any)
	var all []Element
	for _, e := range list {
		entry, _ := e.([]any)
		if len(entry) != 2 {
			continue
		}
		fields := map[string]string{}
		for name, value := range wire.Pairs(entry[1]) {
			fields[name] = wire.Text(value)
		}
		found := Element{ID: wire.Text(entry[0])}
		millis, _, _ := strings.Cut(found.ID, "-")
		if ms, ok := wire.Decimal(millis); ok {
			found.At = ms / 1000
		}
		if len(fields) == 1 {
			for _, value := range fields {
				found.Text = value
			}
		} else {
			b, _ := json.Marshal(fields)
			found.Text = string(b)
		}
		all = append(all, found)
	}
	return all, err
}
