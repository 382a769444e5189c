package keyspace

import "github.com/trivetdb/trivet/fsm/value"

// A containerKind is how to make a container, and its name for TYPE. Create is nil for a
// kind that exists only in the encoding.
type containerKind struct {
	name   string
	create func(epoch uint64) value.Container
	// decode reads what Encode wrote, and calls d.Fail for anything else.
	decode func(d *value.Decoder, epoch uint64) value.Container
}

// containerKinds has a row for each kind past Classic.
var containerKinds = map[Kind]containerKind{
	List:   {"list", func(epoch uint64) value.Container { return value.NewList(epoch) }, value.DecodeList},
	Hash:   {"hash", func(epoch uint64) value.Container { return value.NewHash(epoch) }, value.DecodeHash},
	Set:    {"set", func(epoch uint64) value.Container { return value.NewSet(epoch) }, value.DecodeSet},
	ZSet:   {"zset", func(epoch uint64) value.Container { return value.NewSortedSet(epoch) }, value.DecodeSortedSet},
	Stream: {"stream", func(epoch uint64) value.Container { return value.NewStream(epoch) }, value.DecodeStream},

	kindGroupedStream:  {"stream", nil, value.DecodeGroupedStream},
	kindExpiringHash:   {"hash", nil, value.DecodeExpiringHash},
	kindProducedStream: {"stream", nil, value.DecodeProducedStream},
}

// TypeName returns the reply of TYPE. Arrays, dictionaries and nulls of classic clients
// have a type of their own, which Redis does not know.
func TypeName(o *Object) string {
	switch {
	case o == nil:
		return "none"
	case o.Kind == Classic:
		return "classic"
	case o.Kind > Classic:
		return containerKinds[o.Kind].name
	}
	return "string"
}

var redisTypes = [...]string{
	String: "string", Integer: "string", Classic: "string", List: "list", Hash: "hash", Set: "set", ZSet: "zset", Stream: "stream",
}

// RedisType is TypeName for the kind of an object, except that it counts classic values as strings.
func (k Kind) RedisType() string { return redisTypes[k] }

// New returns an object with a container, a long string or a classic value.
func New(k Kind, v any) *Object { return &Object{Kind: k, box: boxed(v)} }

// NewContainer returns an empty container of a kind.
func NewContainer(k Kind, epoch uint64) value.Container { return containerKinds[k].create(epoch) }
