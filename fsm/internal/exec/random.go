package exec

// A PRNG is a deterministic random number generator, splitmix64. Its numbers must stay as
// they are, since later versions apply old entries again.
type PRNG struct{ state uint64 }

// NewPRNG returns a generator with a seed.
func NewPRNG(seed uint64) *PRNG { return &PRNG{seed} }

// Next returns the next number.
func (c *PRNG) Next() uint64 {
	c.state += 0x9e3779b97f4a7c15
	z := c.state
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

func (c *PRNG) below(n int) int { return int(c.Next() % uint64(n)) }

// Random returns a random number below n, the same one on all nodes.
func (tx *Tx) Random(n int) int {
	if tx.Rand == nil {
		tx.Rand = NewPRNG(tx.Seed)
	}
	return tx.Rand.below(n)
}
