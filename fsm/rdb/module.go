package rdb

// Values of modules consist of fields with a type, so they can be skipped without knowing the
// module.
const (
	moduleEnd = iota
	moduleSigned
	moduleUnsigned
	moduleFloat
	moduleDouble
	moduleString
)

func (d *decoder) skipModule() {
	for d.err == nil {
		switch field := d.length(); field {
		case moduleEnd:
			return
		case moduleSigned, moduleUnsigned:
			d.length()
		case moduleFloat:
			d.fixed32()
		case moduleDouble:
			d.fixed64()
		case moduleString:
			d.blob()
		default:
			d.fail("field %d in a module's data", field)
		}
	}
}

// skipMeta skips metadata that modules of Redis 8.6 and later store with the next key, and reports
// whether there is any.
func (d *decoder) skipMeta() (found bool) {
	d.each(func() {
		found = true
		d.fixed32() // the module
		d.skipModule()
	})
	return found
}

// moduleName returns the nine characters, of six bits each, in a module's number;
// the ten bits after them are its version.
func moduleName(id uint64) string {
	const letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
	name := make([]byte, 9)
	for i := range name {
		name[i] = letters[id>>(58-6*i)&0x3f]
	}
	return string(name)
}
