package value

// PrefetchLists reads the way to the first element of each list, a step at a time for all of them, so that the processor
// waits for several addresses at once. It loads nothing from disk, and overwrites the slice. The caller must keep the
// result, or the compiler leaves the reads out.
func PrefetchLists(lists []*List) (sum int) {
	resident := lists[:0]
	for _, l := range lists {
		if len(l.pages) > 0 {
			resident = append(resident, l)
		}
	}
	lists, resident = resident, resident[:0]
	for _, l := range lists {
		if len(l.pages[0].chunks) > 0 {
			resident = append(resident, l)
		}
	}
	for _, l := range resident {
		sum += l.pages[0].chunks[0].lo
	}
	for _, l := range resident {
		if ch := l.pages[0].chunks[0]; ch.lo < len(ch.buf) {
			sum += len(ch.buf[ch.lo])
		}
	}
	return sum
}
