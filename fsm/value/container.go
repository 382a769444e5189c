package value

import (
	"fmt"
	"slices"
)

// A Container is a value made of parts: a list, a hash, a set and so on. Its
// parts are shared with frozen views and copied when they are first changed
// after a freeze; each part carries the epoch in which it was made or copied.
type Container interface {
	// Clone returns a container that may be changed while the old one stays as
	// it is. It costs little, whatever the size: parts are shared, and those
	// whose epoch is not the given one are copied before they change.
	Clone(epoch uint64) Container
	// Size returns the number of elements. A key never holds an empty
	// container, save for a stream.
	Size() int
	// Bytes estimates the memory that the elements take: Overhead for each, and
	// its strings. It costs little, whatever the size.
	Bytes() int
	// Encode writes the container. Equal contents are equal bytes, whatever
	// way led to them.
	Encode(e *Encoder)
	// Check reports an invariant that does not hold, for tests.
	Check() error
}

// Overhead is what an element takes besides its strings, in bytes and roughly. The
// estimate decides what maxmemory refuses, on all nodes alike: another number needs a new
// level of the cluster.
const Overhead = 32

// CloneWork returns the steps of cloning a container: parts are shared, but there may be
// many. Sorted sets and the large forms of hashes and sets are trees, whose clone only
// shares the root.
//
// Commands that copy a value charge them. The clone that the first change after a freeze
// makes is free, as nodes freeze at different times.
func CloneWork(c Container) int {
	switch c := c.(type) {
	case *List:
		return packedPages(c.n)
	case *Stream:
		return packedPages(c.n)
	case *Hash:
		return c.smallSize()
	case *ExpiringHash:
		return c.smallSize()
	case *Set:
		return c.smallSize()
	}
	return 0
}

// Compact makes a small hash, set or sorted set flat, unless it has a long string. It stays so until it gets one, or
// grows large. That saves most of its memory, and costs a copy at each access. The caller must be free to change c.
func Compact(c Container) {
	switch c := c.(type) {
	case *Hash:
		c.flatten()
	case *ExpiringHash:
		c.flatten()
		c.Due.flatten()
	case *Set:
		c.flatten()
	case *SortedSet:
		c.flatten()
	}
}

// packedPages returns how many pages a list or stream of n elements has right after it is
// decoded. Charges use this number, because the real one depends on the node's history.
func packedPages(n int) int {
	const perPage = maxPage * maxChunk
	return (n + perPage - 1) / perPage
}

// checkBytes reports whether the bytes that a container of n elements counts are
// those that its elements have, by its method Sizes.
func checkBytes(counted, n int, sizes func(n int, f func(key, val int))) error {
	sum := 0
	sizes(n, func(key, val int) { sum += Overhead + key + val })
	if sum != counted {
		return fmt.Errorf("%d elements of %d bytes count for %d", n, sum, counted)
	}
	return nil
}

// without removes an element of a slice. Once most of the slice's memory is unused it gives that back, since
// the estimates count elements.
func without[E any](all []E, i int) []E {
	if all = slices.Delete(all, i, i+1); 3*len(all) < cap(all) && cap(all) > 4 {
		return slices.Clone(all)
	}
	return all
}
