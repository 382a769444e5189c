package rdb

import (
	"bufio"
	"fmt"
	"io"
)

// A Writer writes a file key by key.
type Writer struct {
	w   *bufio.Writer
	sum uint64
	db  int
	e   encoder
	err error

	format   Format
	earliest int64 // deadline in the hash that is being written
}

// NewWriter writes the header to w and returns a Writer.
func NewWriter(w io.Writer) *Writer {
	f := &Writer{w: bufio.NewWriterSize(w, 256<<10), db: -1}
	f.e.b = fmt.Appendf(nil, "REDIS%04d", writtenVersion)
	f.send()
	return f
}

// send writes the encoder's bytes. bufio keeps an error until Close.
func (f *Writer) send() error {
	f.sum = update(f.sum, f.e.b)
	_, f.err = f.w.Write(f.e.b)
	f.e.b = f.e.b[:0]
	return f.err
}

// Library writes the code of a function library. Libraries must precede all keys.
func (f *Writer) Library(code string) error {
	f.e.byte(opFunction)
	f.e.text(code)
	return f.send()
}

// Write writes a key. Keys should be grouped by database, as each change takes some bytes.
func (f *Writer) Write(k *Key) error {
	typ, _ := k.Value.form()
	f.head(k, typ)
	f.e.value(&k.Value)
	return f.send()
}

// head encodes all that precedes a key's value.
func (f *Writer) head(k *Key, typ byte) {
	if k.DB != f.db {
		f.db = k.DB
		f.e.byte(opSelectDB)
		f.e.length(uint64(k.DB))
	}
	if k.ExpireAt != 0 {
		f.e.byte(opExpireMs)
		f.e.fixed64(uint64(k.ExpireAt))
	}
	f.e.byte(typ)
	f.e.string(k.Name)
}

// Close writes the end of the file. It does not close the underlying writer.
func (f *Writer) Close() error {
	f.e.byte(opEOF)
	f.send()
	f.e.fixed64(f.sum)
	f.send()
	return f.w.Flush()
}
