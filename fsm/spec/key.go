package spec

import (
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/num"
)

// Keys are the positions of keys among the arguments: from First to Last in steps of Step.
// A negative Last counts from the end. The zero Keys means none.
type Keys struct{ First, Last, Step int }

// Of returns the positions of the keys among argc arguments. Argument 0 is the command's
// name.
func (k Keys) Of(argc int) []int {
	if k.First == 0 {
		return nil
	}
	last := k.Last
	if last < 0 {
		last += argc
	}
	var at []int
	for i := k.First; i <= last && i < argc; i += k.Step {
		at = append(at, i)
	}
	return at
}

// KeysOf returns the positions of the keys among args. Argument 0 is the command's name.
// It ignores an invalid number of keys.
func (r *Row) KeysOf(args [][]byte) []int {
	keys := r.Keys.Of(len(args))
	if r.Find != nil {
		if r.Find.keys != nil {
			keys = append(keys, r.Find.keys(args)...)
		}
		return keys
	}
	at := r.CountAt()
	if at == 0 || at >= len(args) {
		return keys
	}
	step := 1
	if r.Flags&Paired != 0 {
		step = 2
	}
	if n, ok := num.Parse(args[at]); ok && n <= int64((len(args)-at-1)/step) {
		for i := range int(n) {
			keys = append(keys, at+1+i*step)
		}
	}
	return keys
}

// CountAt returns the position of the number of keys, or 0.
func (r *Row) CountAt() int {
	switch {
	case r.Flags&CountAt1 != 0:
		return 1
	case r.Flags&CountAt2 != 0:
		return 2
	}
	return 0
}

// A KeyUse says what a command does with a key. The names and meanings are those of
// Redis's key specifications.
type KeyUse uint16

// The uses: the first four are about the key, the next four about the data in it.
const (
	KeyRO     KeyUse = 1 << iota // reads the key
	KeyRW                        // reads and writes it
	KeyOW                        // overwrites it, whatever its value
	KeyRM                        // removes it
	KeyAccess                    // returns, copies or compares data, not only its size, type or existence
	KeyUpdate
	KeyInsert
	KeyDelete
	KeyNotKey   // not a key, but routed like one
	KeyVariable // depends on options; see UseOf
)

// Common uses.
const (
	looks      = KeyRO
	reads      = KeyRO | KeyAccess
	converts   = KeyRW | KeyAccess
	changes    = KeyRW | KeyUpdate
	reworks    = KeyRW | KeyAccess | KeyUpdate
	inserts    = KeyRW | KeyInsert
	merges     = KeyRW | KeyAccess | KeyInsert
	deletes    = KeyRW | KeyDelete
	takes      = KeyRW | KeyAccess | KeyDelete
	overwrites = KeyOW | KeyUpdate
	creates    = KeyOW | KeyInsert
	removes    = KeyRM | KeyDelete
)

var keyUseNames = []named[KeyUse]{
	{KeyRO, "RO"}, {KeyRW, "RW"}, {KeyOW, "OW"}, {KeyRM, "RM"},
	{KeyAccess, "access"}, {KeyUpdate, "update"}, {KeyInsert, "insert"}, {KeyDelete, "delete"},
	{KeyNotKey, "not_key"}, {KeyVariable, "variable_flags"},
}

// Names returns Redis's names of the flags that are set.
func (u KeyUse) Names() []string { return namesOf(u, keyUseNames) }

// access returns the permission that the use requires. Asking only for the existence, type
// or size of a key requires none.
func (u KeyUse) access() (needs acl.Access) {
	if u&KeyAccess != 0 {
		needs |= acl.Read
	}
	if u&(KeyUpdate|KeyInsert|KeyDelete) != 0 {
		needs |= acl.Write
	}
	return needs
}

// uses returns what the command does with each of its keys. The last use applies to all
// further keys.
func (r *Row) uses() []KeyUse {
	switch {
	case r.Uses != nil:
		return r.Uses
	case r.Flags&Read != 0:
		return []KeyUse{reads}
	}
	return []KeyUse{reworks}
}

// UseAt returns what a command with these arguments does with its i-th key.
func (r *Row) UseAt(i int, args [][]byte) KeyUse {
	uses := r.uses()
	use := uses[min(i, len(uses)-1)]
	if use&KeyVariable == 0 {
		return use
	}
	if r.UseOf != nil {
		if depends := r.UseOf(args); depends != 0 {
			return depends
		}
	}
	return use &^ KeyVariable
}
