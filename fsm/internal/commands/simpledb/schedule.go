package simpledb

import (
	"encoding/binary"
	"math"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/limits"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// maxDue bounds what one READ returns. The next one returns more.
const maxDue = 100_000

var errTimestamp = resp.Err("Timestamp must be formatted Y-m-d H:M:S")

// schedule returns the schedule, or nil if it is empty.
func schedule(s *keyspace.Keyspace) *value.SortedSet {
	if o := s.DBs.At(keyspace.ScheduleDB).Get(keyspace.ScheduleKey); o != nil {
		return o.Value().(*value.SortedSet)
	}
	return nil
}

// changeSchedule returns the schedule for changing. It must not be empty afterwards.
func changeSchedule(s *keyspace.Keyspace) *value.SortedSet {
	k := s.DBs.Open(keyspace.ScheduleDB)
	o := k.Get(keyspace.ScheduleKey)
	if o == nil {
		o, _ = s.Put(k, keyspace.ScheduleKey, keyspace.New(keyspace.ZSet, value.NewSortedSet(s.Epoch())))
	} else {
		o = s.Own(k, keyspace.ScheduleKey, o)
	}
	return o.Value().(*value.SortedSet)
}

// parseMoment parses a time as Python's strptime does with %Y-%m-%d %H:%M:%S, optionally
// followed by .%f. Later times are larger numbers.
func parseMoment(tx *exec.Tx, arg []byte) (at uint64, ok bool) {
	v := plainArgument(tx, arg)
	s := v.Str
	if v.Kind != resp.Verbatim && v.Kind != resp.Bulk || len(s) > 100 {
		return 0, false
	}
	days := [...]int{31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31}
	fields := [...]struct {
		digits, low, high int
		after             byte
	}{{4, 1, 9999, '-'}, {2, 1, 12, '-'}, {2, 1, 31, ' '}, {2, 0, 23, ':'}, {2, 0, 59, ':'}, {2, 0, 59, '.'}}
	var n [6]int
	for i, f := range fields {
		digits := 0
		for digits < min(f.digits, len(s)) && s[digits] >= '0' && s[digits] <= '9' {
			n[i] = 10*n[i] + int(s[digits]-'0')
			digits++
		}
		if digits == 0 || f.digits == 4 && digits < 4 || n[i] < f.low || n[i] > f.high {
			return 0, false
		}
		s = s[digits:]
		if i == 5 {
			break
		}
		if s == "" || s[0] != f.after {
			return 0, false
		}
		if s = s[1:]; f.after == ' ' {
			s = strings.TrimLeft(s, " ")
		}
		at = at*100 + uint64(n[i])
	}
	if leap := n[0]%4 == 0 && (n[0]%100 != 0 || n[0]%400 == 0); leap {
		days[1]++
	}
	micros, ok := microseconds(s)
	return (at*100+uint64(n[5]))*1e6 + micros, ok && n[2] <= days[n[1]-1]
}

// microseconds parses nothing, or a point and one to six digits.
func microseconds(s string) (n uint64, ok bool) {
	digits, point := strings.CutPrefix(s, ".")
	if !point || digits == "" || len(digits) > 6 {
		return 0, s == ""
	}
	n, err := strconv.ParseUint(digits+strings.Repeat("0", 6-len(digits)), 10, 64)
	return n, err == nil
}

// The first byte of data in the schedule, which sorts it by type.
const (
	dueInteger = iota
	dueText
	dueBytes
	dueOther
)

// dueMember returns the member for data at a time, with capacity for the last eight bytes.
func dueMember(tx *exec.Tx, at uint64, arg []byte) []byte {
	tx.Charge(cost.Read(len(arg)) + cost.Made(len(arg)))
	if len(arg) > 0 && arg[0] == 0 {
		tx.Charge(cost.Made(len(arg)))
	}
	v, _ := resp.ParsePlain(resp.Shared(arg), math.MaxInt) // v does not outlive arg
	member := binary.BigEndian.AppendUint64(make([]byte, 0, 8+1+max(len(arg), 8)+8), at)
	switch v.Kind {
	case resp.Integer:
		return binary.BigEndian.AppendUint64(append(member, dueInteger), uint64(v.Int)^1<<63)
	case resp.Verbatim:
		return append(append(member, dueText), v.Str...)
	case resp.Bulk:
		return append(append(member, dueBytes), v.Str...)
	}
	return append(append(member, dueOther), arg...)
}

// dueData returns the data of a member, or false if it takes more than room.
func dueData(member string, room int) (resp.Value, bool) {
	if len(member) < 17 {
		return resp.Nil, true // not written by ADD
	}
	data := member[9 : len(member)-8]
	switch {
	case member[8] == dueInteger && len(data) == 8:
		return resp.Int(int64(binary.BigEndian.Uint64([]byte(data)) ^ 1<<63)), true
	case member[8] == dueText:
		return resp.Text(data), true
	case member[8] == dueBytes:
		return resp.Str(data), true
	}
	return resp.ParsePlain(data, room)
}

// scheduleAdd puts a number behind the data, and counts it up until the member is new.
func scheduleAdd(tx *exec.Tx, args [][]byte) resp.Value {
	at, ok := parseMoment(tx, args[1])
	if !ok {
		return errTimestamp
	}
	tx.Charge(cost.Rank)
	member := dueMember(tx, at, args[2])
	n := len(member)
	member = append(member, make([]byte, 8)...)
	if z := schedule(tx.Keyspace()); z != nil {
		for number := uint64(z.Size()); ; number++ {
			tx.Charge(cost.Lookup + cost.Read(n))
			binary.BigEndian.PutUint64(member[n:], number)
			if _, taken := z.Score(resp.Shared(member)); !taken {
				break
			}
		}
	}
	changeSchedule(tx.Keyspace()).Put(resp.Shared(member), 0) // nobody writes to member any more
	return resp.Int(1)
}

func scheduleRead(tx *exec.Tx, args [][]byte) resp.Value {
	if len(args) > 2 {
		return errUnhandled
	}
	if len(args) == 1 {
		return errTimestamp
	}
	at, ok := parseMoment(tx, args[1])
	z := schedule(tx.Keyspace())
	switch {
	case !ok:
		return errTimestamp
	case z == nil:
		return resp.List()
	}
	end := value.Item{Score: 0, Member: string(binary.BigEndian.AppendUint64(nil, at+1))}
	n := min(z.Count(func(it value.Item) bool { return it.Before(end) }), maxDue)
	tx.Charge(cost.Times(n, cost.Rank))
	list, taken := dueFirst(tx, z, n)
	if len(taken) == z.Size() {
		tx.Keyspace().DropSchedule()
		return resp.List(list...)
	}
	if len(taken) > 0 {
		changeSchedule(tx.Keyspace()).RemoveRanks(0, len(taken))
	}
	return resp.List(list...)
}

// dueFirst returns the data of the first n members, and the members. It returns fewer if
// the reply would be too large.
func dueFirst(tx *exec.Tx, z *value.SortedSet, n int) (list []resp.Value, members []value.Item) {
	reply := tx.NewReply(0)
	full := false
	most := math.MaxInt // bytes; a read that failed for its size would fail again
	if tx.Loads() {
		most = tx.MemoryLimit() / limits.KeptShare
	}
	for rank := range n {
		it := z.At(rank)
		if len(it.Member) > 8 && it.Member[8] == dueOther {
			tx.Charge(cost.Made(len(it.Member)))
		}
		v, ok := dueData(it.Member, reply.Left)
		values, bytes := limits.SizeOf(&v)
		if full = !ok || values*resp.ElemCost+bytes > reply.Left || rank > 0 && reply.Bytes+bytes > most; full {
			break
		}
		reply.Take(values, bytes)
		list, members = append(list, v), append(members, it)
	}
	if full && len(list) == 0 {
		panic(limits.Exceeded{Reply: limits.ErrReply})
	}
	return list, members
}

func scheduleLength(tx *exec.Tx, _ [][]byte) resp.Value {
	if z := schedule(tx.Keyspace()); z != nil {
		return resp.Int(int64(z.Size()))
	}
	return resp.Int(0)
}

func scheduleFlush(tx *exec.Tx, args [][]byte) resp.Value {
	n := scheduleLength(tx, args)
	tx.Keyspace().DropSchedule()
	return n
}
