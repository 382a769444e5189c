package cost

// A Share is a part of a node's memory, in 32nds. Each user of memory keeps to its share, and together they
// leave an eighth for the runtime, the log and garbage. The first three decide which requests are refused,
// so other numbers need a new level.
type Share int

// The shares.
const (
	PinnedShare    Share = 16 // data that cannot be evicted, up to the limit for producers
	HeadroomShare  Share = 4  // what workers may add to that
	RequestShare   Share = 2  // the running request, which also gets what the data leave of the two above
	EvictableShare Share = 2  // data that wait for eviction
	CacheShare     Share = 1  // cold data that were read
	ClientShare    Share = 3  // requests and replies on their way
)

// Of returns the share of so many bytes.
func (s Share) Of(memory int) int { return memory / 32 * int(s) }

// LargestWrite returns the bytes of the largest command or transaction that fits beside the pinned data.
func LargestWrite(memory, pinned int) int {
	const least = 16 << 20
	return max((BesideWrite(memory, 0)-pinned)/writeCopies, least)
}

// The node that a large write is sent to holds it three times while it runs: as it came, in the state, and as new data.
const writeCopies = 3

// BesideWrite returns how much may be resident during a large write of so many bytes.
func BesideWrite(memory, bytes int) int {
	return (PinnedShare + HeadroomShare + RequestShare + ClientShare).Of(memory) - writeCopies*bytes
}
