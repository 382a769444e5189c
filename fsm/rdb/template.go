package rdb

import "strconv"

// Redis 8.10 stores the names of fields that many hashes share in a template. A file has the
// templates before the keys, and hashes refer to them by number. A dump has the names with the hash.

// template reads a template of a file.
func (d *decoder) template() {
	id := d.length()
	var names []string
	d.each(func() { names = append(names, d.string()) })
	if d.templates == nil {
		d.templates = map[uint64][]string{}
	}
	d.templates[id] = names
}

// templateHash reads a hash whose fields are in a template, or precede all values. A listpack of
// values begins with the number of the template.
func (d *decoder) templateHash(v *Value, typ byte) {
	v.Kind = Hash
	var names, values []string
	if typ == typeTemplateListpack || typ == typeTemplateHash {
		names = d.templateNames()
	}
	if typ == typeTemplateListpack || typ == typeTemplateListpackRef {
		values = d.unpack(listpack.unpack, nil)
		if len(values) > 0 {
			if typ == typeTemplateListpackRef {
				id, _ := strconv.ParseUint(values[0], 10, 64)
				names = d.templates[id]
			}
			values = values[1:]
		}
	} else {
		if typ == typeTemplateHashRef {
			id := d.length()
			if names = d.templates[id]; names == nil {
				d.fail("hash with the fields of template %d, which is not there", id)
			}
		}
		for i := 0; i < len(names) && d.err == nil; i++ {
			values = append(values, d.string())
		}
	}
	if len(names) != len(values) || len(names) == 0 {
		d.flawed(bad("hash of %d fields and %d values", len(names), len(values)))
		return
	}
	for i, name := range names {
		v.Elems = append(v.Elems, name, values[i])
	}
}

// templateNames reads the names in a dump, as a listpack or one by one.
func (d *decoder) templateNames() (names []string) {
	switch form := d.length(); form {
	case 0:
		return d.unpack(listpack.unpack, nil)
	case 1:
		d.each(func() { names = append(names, d.string()) })
	default:
		d.fail("names of fields in form %d", form)
	}
	return names
}
