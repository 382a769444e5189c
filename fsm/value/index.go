package value

// An Index is a Tree by name for data outside the keyspace, which has no epoch of its own. Copies
// share their nodes, so only a Clone may be changed. The zero Index is empty.
type Index[V any] struct {
	Tree[Name, V]
	epoch uint64
}

// Clone returns an index that can be changed without changing x. It takes constant time.
func (x Index[V]) Clone() Index[V] {
	x.epoch++
	return x
}

// Put sets the value of a name.
func (x *Index[V]) Put(name Name, v V) { editor(&x.Tree, x.epoch).put(name, v) }

// Remove deletes a name, if it is there.
func (x *Index[V]) Remove(name Name) { editor(&x.Tree, x.epoch).remove(name) }
