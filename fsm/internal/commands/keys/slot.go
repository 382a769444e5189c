package keys

import (
	"math"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/resp"
)

// Slots is the number of hash slots in Redis Cluster. Here the leader serves all of them.
const Slots = 16384

// SlotOf returns a key's hash slot. If the key has a hash tag, only that counts, as in the
// specification of Redis Cluster.
func SlotOf(key string) int {
	if open := strings.IndexByte(key, '{'); open >= 0 {
		if size := strings.IndexByte(key[open+1:], '}'); size > 0 {
			key = key[open+1 : open+1+size]
		}
	}
	var crc uint16 // CRC-16/XMODEM
	for i := range len(key) {
		crc = crc<<8 ^ crcTable[byte(crc>>8)^key[i]]
	}
	return int(crc) % Slots
}

var crcTable = func() (table [256]uint16) {
	for i := range table {
		crc := uint16(i) << 8
		for range 8 {
			if crc&0x8000 != 0 {
				crc = crc<<1 ^ 0x1021
			} else {
				crc <<= 1
			}
		}
		table[i] = crc
	}
	return table
}()

func slotCount(tx *exec.Tx, args [][]byte) resp.Value {
	keys, fail := keysOfSlot(tx, args[1], math.MaxInt)
	if fail.IsError() {
		return fail
	}
	return resp.Int(int64(len(keys)))
}

// slotCounts goes over all keys once, whatever the number of slots.
func slotCounts(tx *exec.Tx, args [][]byte) resp.Value {
	first, ok := num.Parse(args[1])
	last, ok2 := num.Parse(args[2])
	if !ok || !ok2 || first < 0 || last >= Slots || first > last {
		return errSlot
	}
	n := int(last-first) + 1
	tx.ChargeReply(n, 0)
	tx.Charge(cost.Times(n, cost.Element))
	counts := make([]resp.Value, n)
	for i := range counts {
		counts[i] = resp.Int(0)
	}
	pickKeys(tx, 0, func(key string, _ int) (bool, int) {
		slot := int64(SlotOf(key))
		if slot < first || slot > last {
			return false, 0
		}
		if !tx.Keys().Get([]byte(key)).Expired(tx.Now) { // Peek would remove the key
			counts[slot-first].Int++
		}
		return false, cost.Lookup + cost.Read(len(key))
	})
	return resp.List(counts...)
}

func slotKeys(tx *exec.Tx, args [][]byte) resp.Value {
	most, ok := num.Parse(args[2])
	if !ok || most < 0 {
		return errs.NotInteger
	}
	keys, fail := keysOfSlot(tx, args[1], int(min(most, 1<<20)))
	if fail.IsError() {
		return fail
	}
	return resp.Strs(keys...)
}

var errSlot = resp.Err("ERR Invalid or out of range slot")

// keysOfSlot returns up to that many keys of a slot.
func keysOfSlot(tx *exec.Tx, slot []byte, most int) (found []string, fail resp.Value) {
	n, ok := num.Parse(slot)
	if !ok || n < 0 || n >= Slots {
		return nil, errSlot
	}
	return pickKeys(tx, most, func(key string, _ int) (bool, int) {
		return SlotOf(key) == int(n), cost.Made(len(key))
	}), resp.Nil
}
