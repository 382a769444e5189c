package resp

// AppendParts is Append without a copy of long strings. It passes each bulk string of least bytes
// or more, also in aggregates, to part, with dst as it is before the string. Part returns the
// slice to go on with.
func (v Value) AppendParts(dst []byte, d Dialect, least int, part func(dst []byte, s string) []byte) []byte {
	switch v.Kind {
	case Bulk:
		if len(v.Str) < least {
			break
		}
		dst = part(appendHeader(dst, '$', int64(len(v.Str))), v.Str)
		return append(dst, '\r', '\n')
	case Array, Set, Push:
		return v.appendElemParts(appendHeader(dst, markOf(v.Kind, d), int64(len(v.Elems))), d, false, least, part)
	case Map, Pairs, Keyed:
		if mark, n, twos := v.header(d); n > 0 {
			return v.appendElemParts(appendHeader(dst, mark, int64(n)), d, twos, least, part)
		}
	}
	return v.Append(dst, d)
}

func (v *Value) appendElemParts(dst []byte, d Dialect, twos bool, least int, part func([]byte, string) []byte) []byte {
	for i := range v.Elems {
		if twos && i%2 == 0 {
			dst = appendHeader(dst, '*', 2)
		}
		dst = v.Elems[i].AppendParts(dst, d, least, part)
	}
	return dst
}

// Weight returns roughly how many bytes Append adds, and how many of them AppendParts would pass to
// part.
func (v Value) Weight(least int) (size, parts int) {
	size = len(v.Str) + 16
	if v.Kind == Bulk && len(v.Str) >= least {
		parts = len(v.Str)
	}
	for i := range v.Elems {
		s, p := v.Elems[i].Weight(least)
		size, parts = size+s, parts+p
	}
	return size, parts
}

// markOf returns the mark of an array, a set or a push.
func markOf(k Kind, d Dialect) byte {
	switch {
	case k == Set && d == SimpleDB:
		return '&'
	case k == Set:
		return only3(d, '~')
	case k == Push:
		return only3(d, '>')
	}
	return '*'
}

// header returns what Append writes before the elements of v, and whether it wraps each two of them
// in an array. N is 0 for a value that has to be written whole.
func (v *Value) header(d Dialect) (mark byte, n int64, twos bool) {
	n = int64(len(v.Elems))
	switch {
	case d == SimpleDB:
	case v.Kind == Array || v.Kind == Set || v.Kind == Push:
		return markOf(v.Kind, d), n, false
	case n%2 == 0 && (v.Kind == Map || v.Kind == Pairs || v.Kind == Keyed):
		return v.pairsHeader(d)
	}
	return 0, 0, false
}
