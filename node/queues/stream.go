package queues

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
)

// A group is a consumer group of a stream.
type group struct {
	name, last string
	lag        int64 // -1 if the server does not know it, as after some deletions
	pending    int64
}

func (c *client) groups(key string) (all []group, _ error) {
	v, err := c.call("XINFO", "GROUPS", key)
	if err != nil && strings.Contains(err.Error(), "no such key") {
		return nil, nil
	}
	list, _ := v.([]any)
	for _, e := range list {
		f := pairs(e)
		lag, known := f["lag"].(int64)
		if !known {
			lag = -1
		}
		pending, _ := f["pending"].(int64)
		all = append(all, group{text(f["name"]), text(f["last-delivered-id"]), lag, pending})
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
func (c *client) slowest(key string) (group, error) {
	groups, err := c.groups(key)
	if err != nil {
		return group{}, err
	}
	if len(groups) == 0 {
		n, err := c.length(key)
		return group{last: "0", lag: n}, err
	}
	return slices.MinFunc(groups, func(a, b group) int { return compareIDs(a.last, b.last) }), nil
}

// lag returns the number of entries that a group has not read. If the server does not know it,
// this counts the unread or the read entries, whichever are few, and otherwise estimates.
func (c *client) lag(key string, g group) (int64, error) {
	const few, step = 1000, 100
	if g.lag == 0 {
		return 0, nil
	}
	if g.lag > 0 { // it rests on a count that a client, or data level 3 after a trim, may have left too low
		next, err := entries(c, "XRANGE", key, "("+g.last, "+", "COUNT", 1)
		return g.lag * int64(len(next)), err
	}
	count := func(after, to string) (n int64, _ error) {
		for n < few {
			found, err := entries(c, "XRANGE", key, "("+after, to, "COUNT", step)
			if n += int64(len(found)); err != nil || len(found) < step || found[step-1].id == to {
				return n, err
			}
			after = found[step-1].id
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
	length, err := c.length(key)
	return max(length-max(read, g.pending), unread), err
}

// unread is the place of a stream's entries that its slowest group has not read.
func unread(key string) place {
	return place{{
		key: key,
		count: func(c *client) (int64, error) {
			g, err := c.slowest(key)
			if err != nil {
				return 0, err
			}
			return c.lag(key, g)
		},
		read: func(c *client, from position, n int, _ bool) ([]element, error) {
			g, err := c.slowest(key)
			if err != nil {
				return nil, err
			}
			last, skip := g.last, from.index
			if from.anchored {
				last, skip = slices.MaxFunc([]string{last, from.anchor}, compareIDs), 0
			}
			for skip > 0 {
				found, err := entries(c, "XRANGE", key, "("+last, "+", "COUNT", min(skip, maxBatch))
				if err != nil || len(found) == 0 {
					return nil, err
				}
				last, skip = found[len(found)-1].id, skip-int64(len(found))
			}
			all, err := entries(c, "XRANGE", key, "("+last, "+", "COUNT", n)
			for i := range all {
				all[i].holder, all[i].after = fromStream, position{anchor: all[i].id, anchored: true}
			}
			return all, err
		},
	}}
}

// inProgress returns the IDs between two entries that some group has read and not acknowledged.
// An entry can wait for one group while another one works on it.
func (c *client) inProgress(key, first, last string) (map[string]bool, error) {
	groups, err := c.groups(key)
	ids := map[string]bool{}
	for _, g := range groups {
		if g.pending == 0 || compareIDs(g.last, first) < 0 {
			continue
		}
		v, err := c.call("XPENDING", key, g.name, first, last, g.pending+maxBatch)
		if err != nil {
			return nil, err
		}
		list, _ := v.([]any)
		for _, e := range list {
			if fields := texts(e); len(fields) > 0 {
				ids[fields[0]] = true
			}
		}
	}
	return ids, err
}

// pending is the place of a stream's entries that were read and not acknowledged.
func pending(key string) place {
	return computed(
		func(c *client) (sum int64, _ error) {
			groups, err := c.groups(key)
			for _, g := range groups {
				sum += g.pending
			}
			return sum, err
		},
		func(c *client, n int) (all []element, _ error) {
			groups, err := c.groups(key)
			for _, g := range groups {
				v, err := c.call("XPENDING", key, g.name, "-", "+", n-len(all))
				if err != nil {
					return nil, err
				}
				list, _ := v.([]any)
				for _, e := range list {
					if ids := texts(e); len(ids) > 0 {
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
func entries(c *client, args ...any) ([]element, error) {
	v, err := c.call(args...)
	list, _ := v.([]any)
	var all []element
	for _, e := range list {
		entry, _ := e.([]any)
		if len(entry) != 2 {
			continue
		}
		fields := map[string]string{}
		for name, value := range pairs(entry[1]) {
			fields[name] = text(value)
		}
		found := element{id: text(entry[0])}
		millis, _, _ := strings.Cut(found.id, "-")
		if ms, ok := decimal(millis); ok {
			found.at = ms / 1000
		}
		if len(fields) == 1 {
			for _, value := range fields {
				found.text = value
			}
		} else {
			b, _ := json.Marshal(fields)
			found.text = string(b)
		}
		all = append(all, found)
	}
	return all, err
}
