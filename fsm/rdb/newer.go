package rdb

import (
	"fmt"
	"strconv"
)

// Types of Redis since 7.4. The first four are hashes with fields that expire.
const (
	typeHashExpiringEarly     = 22 // of 7.4's release candidates
	typeListpackExpiringEarly = 23
	typeHashExpiring          = 24
	typeListpackExpiring      = 25
	typeStreams4              = 26 // 8.6: with what producers have sent
	typeStreams5              = 27 // 8.8: with pending entries of no consumer
	typeArray                 = 28 // 8.8
	typeTemplateListpack      = 29 // 8.10: hashes that share the names of their fields
	typeTemplateListpackRef   = 30
	typeTemplateHash          = 31
	typeTemplateHashRef       = 32
)

// Types of Valkey since 9.0. Their numbers mean something else in Redis.
const (
	valkeyHashExpiring = 22
	valkeyPathHash     = 23
)

// valkeyVersion is the first version of the format that is Valkey's own.
const valkeyVersion = 80

// ReadDump is ParseDump for an import: it reads dumps of any Redis and of Valkey, like a Reader.
func ReadDump(data []byte) (Value, error) {
	body, version, err := openDump(data)
	if err != nil {
		return Value{}, err
	}
	d := inMemory(body)
	d.lenient = true
	return d.newerDump(version)
}

// ParseNewerDump is ParseDumpWithin for the versions up to Redis 8.10 and Valkey 9.2. An error
// wraps ErrForeign if the value is of a type that trivet lacks.
func ParseNewerDump(data []byte, spend func(elems, bytes int)) (Value, error) {
	body, version, err := openKnownDump(data)
	if err != nil {
		return Value{}, err
	}
	d := inMemory(body)
	d.spend = spend
	return d.newerDump(version)
}

// openKnownDump is openDump, but refuses a version whose types are not known.
func openKnownDump(data []byte) (body []byte, version uint16, err error) {
	body, version, err = openDump(data)
	if err == nil && version > newestVersion && (version < valkeyVersion || version > newestValkeyVersion) {
		err = fmt.Errorf("dump of version %d: %w", version, ErrChecksum)
	}
	return body, version, err
}

// newerDump reads the body of a dump of any type.
func (d *decoder) newerDump(version uint16) (Value, error) {
	d.most, d.allTypes, d.valkey = maxInflated, true, version >= valkeyVersion
	typ, moduleData := d.byte(), false
	for typ == opKeyMeta && !d.valkey {
		moduleData = d.skipMeta() || moduleData
		typ = d.byte()
	}
	v, err := d.whole(typ)
	v.ModuleData = moduleData && err == nil
	return v, err
}

// ParseNewerLibraries is ParseLibraries for the versions of ParseNewerDump.
func ParseNewerLibraries(data []byte, most int) (code []string, err error) {
	body, _, err := openKnownDump(data)
	if err != nil {
		return nil, err
	}
	return libraries(body, most)
}

// ReadLibraries is ParseLibraries for an import: it reads any version.
func ReadLibraries(data []byte, most int) (code []string, err error) {
	body, _, err := openDump(data)
	if err != nil {
		return nil, err
	}
	return libraries(body, most)
}

// newer reads a value of a type that ParseDump refuses, and reports whether it knows the type.
// It skips values that trivet has no type for.
func (d *decoder) newer(v *Value, typ byte) bool {
	switch {
	case typ == typeModule2:
		id := d.length()
		d.skipModule()
		d.flawed(fmt.Errorf("value of the module type %q, which only that module can read: %w", moduleName(id), ErrForeign))
	case d.valkey:
		return d.newerValkey(v, typ)
	case typ == typeStreams4 || typ == typeStreams5:
		v.Kind, v.Stream = Streams, d.stream(typ)
	case typ == typeArray:
		d.skipArray()
		d.foreign("array, a type of Redis 8.8")
	case typ >= typeTemplateListpack && typ <= typeTemplateHashRef:
		d.templateHash(v, typ)
	default:
		return false
	}
	return true
}

func (d *decoder) newerValkey(v *Value, typ byte) bool {
	switch typ {
	case valkeyHashExpiring:
		v.Kind = Hash
		d.elements(v, func() {
			field, value := d.string(), d.string()
			at := max(int64(d.fixed64()), 0) // -1 for never
			if !d.lenient {
				at = min(at, MaxFieldDeadline) // Valkey has no limit; an import reports such a field
			}
			v.addField(field, value, at)
		})
	case valkeyPathHash:
		d.each(func() {
			d.blob()
			d.each(func() { d.blob(); d.blob() })
		})
		d.foreign("path hash, a type of Valkey 9.2")
	default:
		if typ > valkeyPathHash && d.err == nil { // not what Redis means by the number
			d.err = unknownType(typ)
		}
		return typ > valkeyPathHash
	}
	return true
}

// foreign notes a value that trivet has no type for.
func (d *decoder) foreign(what string) { d.flawed(fmt.Errorf("%s: %w", what, ErrForeign)) }

// addField adds a field of a hash with its deadline, 0 for never.
func (v *Value) addField(field, value string, at int64) {
	if at != 0 && v.Deadlines == nil {
		v.Deadlines = make([]int64, len(v.Elems)/2)
	}
	v.Elems = append(v.Elems, field, value)
	if v.Deadlines != nil {
		v.Deadlines = append(v.Deadlines, at)
	}
}

// newerHash reads a hash of Redis 7.4. But for the early ones, it begins with its
// earliest deadline, as which a field's deadline of 1 counts where it is no listpack.
func (d *decoder) newerHash(v *Value, typ byte) {
	v.Kind = Hash
	earliest := int64(1)
	if typ >= typeHashExpiring {
		earliest = int64(d.fixed64())
	}
	if typ == typeListpackExpiring || typ == typeListpackExpiringEarly {
		d.newerListpack(v)
		return
	}
	d.elements(v, func() {
		at := int64(d.length())
		if at != 0 {
			at += earliest - 1
		}
		if at < 0 || at > MaxFieldDeadline {
			d.flawed(bad("field that expires at %d", at))
		}
		field, value := d.string(), d.string()
		v.addField(field, value, at)
	})
}

// newerListpack reads fields, values and deadlines in turn.
func (d *decoder) newerListpack(v *Value) {
	elems := d.unpack(listpack.unpack, nil)
	if len(elems)%3 != 0 {
		d.flawed(bad("hash of %d fields, values and deadlines", len(elems)))
		return
	}
	for ; len(elems) > 0; elems = elems[3:] {
		at, err := strconv.ParseInt(elems[2], 10, 64)
		if err != nil || at < 0 || at > MaxFieldDeadline {
			d.flawed(bad("field that expires at %.30q", elems[2]))
			return
		}
		v.addField(elems[0], elems[1], at)
	}
}

// The kinds of an array's elements.
const (
	elementString = iota
	elementInt
	elementFloat
	elementShortString
)

func (d *decoder) skipArray() {
	n := d.length()
	if d.length() == 1 {
		d.length() // the index of the next insertion
	}
	for ; n > 0 && d.err == nil; n-- {
		d.length() // its index
		switch kind := d.length(); kind {
		case elementString, elementShortString:
			d.blob()
		case elementInt, elementFloat:
			d.fixed64()
		default:
			d.fail("element of kind %d in an array", kind)
		}
	}
}
