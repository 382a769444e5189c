package memory

import "testing"

func TestProcess(t *testing.T) {
	const size = 32 << 20
	heap := new(Process)
	data := make([]byte, size)
	for i := 0; i < size; i += 1024 {
		data[i] = 1
	}
	_, before := heap.Live()
	heap.Collect()
	if live, after := heap.Live(); live < size || heap.Used() < size || after == before || data[0] != 1 {
		t.Errorf("%d bytes are live and %d used after %d collections", live, heap.Used(), after-before)
	}
	heap.Collect()
	if live, _ := heap.Live(); live >= size {
		t.Errorf("%d bytes are still live", live)
	}
}
