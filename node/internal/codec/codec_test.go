package codec

import (
	"encoding/binary"
	"math"
	"testing"
)

// A message is read as it was written, and is bad wherever it is cut off.
func TestDecoder(t *testing.T) {
	message := AppendBytes(AppendBytes(AppendUvarints([]byte{7}, math.MaxUint64), []byte("field")), nil)
	message = binary.AppendVarint(message, -300)
	for size := range len(message) + 1 {
		d := Decoder{Rest: message[:size]}
		b, u, field, empty, v := d.Byte(), d.Uvarint(), d.Bytes(), d.Bytes(), d.Varint()
		whole := b == 7 && u == math.MaxUint64 && string(field) == "field" && cap(field) == 5 && empty == nil && v == -300
		if whole != (size == len(message)) || d.Bad == whole || len(d.Rest) > 0 {
			t.Errorf("%d bytes: read %d, %d, %q, %q, %d; then %+v", size, b, u, field, empty, v, d)
		}
	}
	if d := (Decoder{Rest: AppendUvarints(nil, math.MaxUint64, 1)}); d.Bytes() != nil || !d.Bad {
		t.Error("a length past the end is accepted")
	}
}
