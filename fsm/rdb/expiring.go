package rdb

import "math"

// expiringVersion is the first version of the format with fields that expire.
const expiringVersion = 12

// MaxFieldDeadline is the latest deadline of a field in Redis.
const MaxFieldDeadline = 1<<46 - 1

// ExpiringDump reports whether data is a valid dump of a hash with fields that expire.
func ExpiringDump(data []byte) bool {
	body, err := unseal(data)
	return err == nil && len(body) > 0 && body[0] >= typeHashExpiringEarly && body[0] <= typeListpackExpiring
}

// expiringHash writes a hash with fields that expire. newerHash reads it.
func (e *encoder) expiringHash(v *Value) {
	first := int64(math.MaxInt64)
	for _, at := range v.Deadlines {
		if at > 0 {
			first = min(first, at)
		}
	}
	e.fixed64(uint64(first))
	e.length(uint64(len(v.Deadlines)))
	for i, at := range v.Deadlines {
		if at > 0 {
			at -= first - 1
		}
		e.length(uint64(at))
		e.strings(v.Elems[2*i : 2*i+2])
	}
}

// form returns the type that a value is written as, and the version of the format that has it.
func (v *Value) form() (typ byte, version uint16) {
	if v.Deadlines != nil {
		return typeHashExpiring, expiringVersion
	}
	if v.Kind == Streams {
		return v.Stream.form()
	}
	return types[v.Kind], writtenVersion
}
