package value

// Listed has cold members of a sorted set that are loaded. A scheduler lists its due jobs and then removes them, and
// would otherwise have each in memory twice.
type Listed map[*coldString]string

// Listed returns the cold members of a range, or nil. Member returns the text of each, counted from 0.
func (z *SortedSet) Listed(from, to int, back bool, member func(i int) string) Listed {
	if z.cold == 0 || from >= to {
		return nil
	}
	all, i := Listed{}, 0
	z.each(from, to, back, func(it ranked) {
		if it.cold != nil {
			all[it.cold] = member(i)
		}
		i++
	})
	return all
}

// Items returns those of a range of ranks, and loads only what is not listed.
func (z *SortedSet) Items(from, to int, listed Listed) []Item {
	items := make([]Item, 0, to-from)
	z.each(from, to, false, func(it ranked) {
		if member, ok := listed[it.cold]; ok {
			it = ranked{score: it.score, member: member}
		}
		items = append(items, z.kept(it))
	})
	return items
}
