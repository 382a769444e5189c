package queue

import (
	"strconv"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/commands/list"
	"github.com/trivetdb/trivet/fsm/internal/commands/syntax"
	"github.com/trivetdb/trivet/fsm/internal/errs"
	"github.com/trivetdb/trivet/fsm/internal/exec"
	"github.com/trivetdb/trivet/fsm/internal/jobs"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/internal/level"
	"github.com/trivetdb/trivet/fsm/internal/notify"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/fsm/value"
	"github.com/trivetdb/trivet/resp"
)

// seenTime is how long an ID is not added again, in milliseconds, unless WINDOW says
// otherwise.
const seenTime = 5 * 60 * 1000

// An addition is the options of QUEUE ADD.
type addition struct {
	at     int64 // when to add the job, milliseconds since 1970
	id     []byte
	window int64 // until when the ID is not added again
}

func parseAddition(tx *exec.Tx, args [][]byte) (a addition, fail resp.Value) {
	a.window = tx.Now + seenTime
	for i := 0; i < len(args) && !fail.IsError(); i += 2 {
		switch {
		case i+1 == len(args):
			return a, errs.Syntax
		case resp.Is(args[i], "DELAY"), resp.Is(args[i], "AT"):
			a.at, fail = syntax.FieldDeadline(tx, args[i+1], false, resp.Is(args[i], "DELAY"), "queue|add")
		case resp.Is(args[i], "ID"):
			a.id = args[i+1]
		case resp.Is(args[i], "WINDOW"):
			a.window, fail = syntax.FieldDeadline(tx, args[i+1], false, true, "queue|add")
		default:
			return a, errs.Syntax
		}
	}
	return a, fail
}

func queueAdd(tx *exec.Tx, args [][]byte) resp.Value {
	a, fail := parseAddition(tx, args[4:])
	if fail.IsError() {
		return fail
	}
	key := args[2]
	if _, _, fail := list.At(tx, key); fail.IsError() {
		return fail
	}
	if a.id != nil && jobs.SeenID(tx, key, string(a.id)) {
		return resp.Int(0)
	}
	tx.Charge(cost.Push + 2*jobs.Work + cost.Made(len(args[3])+len(a.id)))
	if a.at > tx.Now {
		jobs.Delay(tx, key, jobs.Job{}, tx.Keep(args[3]), a.at)
	} else {
		jobs.Requeue(tx, key, jobs.Job{}, tx.Keep(args[3]), true)
	}
	if a.id != nil {
		jobs.Put(tx, jobs.Seen, key, string(a.id), "", a.window)
	}
	return resp.Int(1)
}

// A taking is the arguments of QUEUE TAKE.
type taking struct {
	keys  [][]byte
	lease int64 // milliseconds
	count int64
	most  int64 // tries, 0 for any number
	block int64 // milliseconds, 0 for ever, -1 for not at all
}

func parseTaking(args [][]byte) (t taking, fail resp.Value) {
	n, fail := syntax.NumKeys(args[2])
	if fail.IsError() {
		return t, fail
	}
	if n > int64(len(args)-3) {
		return t, errs.Syntax
	}
	t.keys, t.count, t.block = args[3:3+n], 1, -1
	for rest := args[3+n:]; len(rest) > 0; rest = rest[2:] {
		if len(rest) == 1 {
			return t, errs.Syntax
		}
		n, ok := num.Parse(rest[1])
		switch {
		case resp.Is(rest[0], "LEASE"):
			t.lease, ok = n, ok && n > 0 && n <= value.MaxFieldDeadline/2
		case resp.Is(rest[0], "COUNT"):
			t.count, ok = n, ok && n > 0
		case resp.Is(rest[0], "MAXTRIES"):
			t.most, ok = n, ok && n > 0
		case resp.Is(rest[0], "BLOCK"):
			t.block, ok = n, ok && n >= 0
		default:
			return t, errs.Syntax
		}
		if !ok {
			return t, errs.OutOfRange
		}
	}
	if t.lease == 0 {
		return t, errs.Syntax
	}
	return t, resp.Nil
}

// waitForJobs returns what QUEUE TAKE waits for.
func waitForJobs(args [][]byte) (exec.Wait, resp.Value) {
	t, fail := parseTaking(args)
	return exec.Wait{Keys: t.keys, Kind: exec.WaitList, Timeout: max(0, t.block)}, fail
}

// leaseBytes is the memory of a new lease, besides its job. It decides which takes fail, so another number needs a new level.
const leaseBytes = 400 + 2*keyspace.PutBytes

// takeJobs takes jobs of a list that has some. It does not use popList, whose elements return
// if the reply is not delivered: these return when their leases end.
func takeJobs(tx *exec.Tx, args [][]byte, key []byte) resp.Value {
	t, _ := parseTaking(args)
	d, _, _ := list.At(tx, key)
	n := tx.BatchOf(int(min(t.count, int64(d.Size()))), leaseBytes)
	tx.Pinning(n * leaseBytes)
	reply := tx.NewReply(2 + 4*n)
	reply.Take(0, len(key))
	tx.Charge(cost.Times(n, cost.Push+2*jobs.Work+cost.Made(len(key))))
	elements := make([]string, 0, n)
	d.Walk(d.Size()-1, true, tx.Loading, func(_ int, s string) bool {
		reply.Take(0, len(s))
		tx.Charge(cost.Read(len(s)))
		elements = append(elements, s)
		return len(elements) < n && !reply.FullOnceWritten()
	})
	n = len(elements)
	jobs.MarkUsed(tx, key)
	d, _ = exec.Change[*value.List](tx, key, keyspace.List)
	found := make([]resp.Value, 0, n)
	for i, s := range elements {
		d.Pop(false)
		j := jobs.Job{Tries: jobs.RecallTries(tx, key, s) + 1, Most: t.most}
		lease := jobs.LeaseName(tx, j, n-i)
		jobs.Put(tx, jobs.Taken, key, lease, s, tx.Now+t.lease)
		found = append(found, resp.List(resp.Str(lease), resp.Str(s), resp.Int(j.Tries)))
	}
	tx.Propagate("RPOP", key, int64(n))
	tx.Notify(notify.List, notify.Popped(false), key)
	tx.DropEmpty(key)
	return resp.List(resp.Str(string(key)), resp.List(found...))
}

// queueDone also removes delayed jobs, by the names that QUEUE PEEK shows.
func queueDone(tx *exec.Tx, args [][]byte) resp.Value {
	done := int64(0)
	tx.ChargeEach(args[3:], jobs.Work)
	for _, arg := range args[3:] {
		for _, t := range [...]jobs.Table{jobs.Taken, jobs.Delayed} {
			if _, ok := jobs.Find(tx, t, args[2], string(arg)); ok {
				jobs.Drop(tx, t, args[2], string(arg))
				done++
			}
		}
	}
	return resp.Int(done)
}

func queueBack(tx *exec.Tx, args [][]byte) resp.Value {
	list, lease, at := args[2], string(args[3]), tx.Now
	silent, fatal := false, false
	for i := 4; i < len(args); i++ {
		var fail resp.Value
		switch {
		case resp.Is(args[i], "SILENT") && !fatal:
			silent = true
		case resp.Is(args[i], "FATAL") && !silent:
			fatal = true
		case resp.Is(args[i], "DELAY") && i+1 < len(args):
			i++
			at, fail = syntax.FieldDeadline(tx, args[i], false, true, "queue|back")
		default:
			return errs.Syntax
		}
		if fail.IsError() {
			return fail
		}
	}
	f, ok := jobs.Find(tx, jobs.Taken, list, lease)
	if !ok {
		return resp.Int(0)
	}
	element := f.Value()
	tx.Charge(cost.Push + 3*jobs.Work + cost.Read(len(element)))
	j := jobs.Of(lease)
	if silent {
		j.Tries--
	} else if fatal {
		j.Most = j.Tries
	}
	if at > tx.Now && !j.Dead() {
		jobs.Delay(tx, list, j, element, at)
	} else if !jobs.Requeue(tx, list, j, element, false) {
		return errs.WrongType
	}
	jobs.Drop(tx, jobs.Taken, list, lease)
	return resp.Int(1)
}

func queueExtend(tx *exec.Tx, args [][]byte) resp.Value {
	at, fail := syntax.FieldDeadline(tx, args[4], false, true, "queue|extend")
	if fail.IsError() {
		return fail
	}
	if _, ok := jobs.Find(tx, jobs.Taken, args[2], string(args[3])); !ok {
		return resp.Int(0)
	}
	tx.Charge(jobs.Work)
	jobs.Retime(tx, jobs.Taken, args[2], string(args[3]), at)
	return resp.Int(1)
}

// queuePeek lists taken or delayed jobs, those that are due first at the start.
func queuePeek(tx *exec.Tx, args [][]byte) resp.Value {
	t := jobs.Taken
	if resp.Is(args[3], "DELAYED") {
		t = jobs.Delayed
	} else if !resp.Is(args[3], "TAKEN") {
		return errs.Syntax
	}
	count, offset := int64(10), int64(0)
	if last := len(args) - 1; last > 4 && resp.Is(args[last-1], "OFFSET") && tx.Has(level.QueueOffsets) {
		var ok bool
		if offset, ok = num.Parse(args[last]); !ok || offset < 0 {
			return errs.NotInteger
		}
		args = args[:last-1]
		tx.Charge(cost.Rank)
	}
	if len(args) > 4 {
		n, ok := num.Parse(args[len(args)-1])
		switch {
		case len(args) != 6 || !resp.Is(args[4], "COUNT"):
			return errs.Syntax
		case !ok || n < 1:
			return errs.Count
		}
		count = n
	}
	h := jobs.TableOf(tx, t, args[2])
	if h == nil {
		return resp.List()
	}
	first := int(min(offset, int64(h.Due.Size())))
	n := int(min(count, int64(h.Due.Size()-first)))
	reply := tx.NewReply(5 * n)
	tx.Charge(cost.Times(n, cost.Lookup))
	found := make([]resp.Value, 0, n)
	h.Due.Each(first, first+n, false, func(it value.Item) {
		job, _ := h.Field(it.Member)
		tx.Loading(job.Len())
		element := job.Value()
		found = append(found, resp.List(reply.Str(it.Member), reply.Str(element),
			resp.Int(jobs.Of(it.Member).Tries), resp.Int(int64(it.Score))))
	})
	return resp.List(found...)
}

// queueScan walks the lists that are used with leases, as SCAN does keys. They include those
// whose jobs are all taken or delayed.
func queueScan(tx *exec.Tx, args [][]byte) resp.Value {
	cursor, ok := syntax.Cursor(tx, args[2])
	if !ok {
		return errs.Cursor
	}
	opt, fail := syntax.ParseScanOptions(tx, args[3:], "")
	if fail.IsError() {
		return fail
	}
	found, next := tx.Keyspace().DBs.At(keyspace.JobsDB+tx.DB).Page(tx, cursor, opt.Count)
	reply := tx.NewReply(2)
	lists := []resp.Value{}
	for _, key := range found {
		if list := key[1:]; jobs.FirstTable(tx, []byte(list)) == jobs.Table(key[0]) && (!opt.Matching || tx.Matches(opt.Match, list)) {
			lists = append(lists, reply.More(list))
		}
	}
	return resp.List(resp.Str(strconv.FormatUint(next, 10)), resp.List(lists...))
}

// txJobs returns the numbers of taken, delayed and dead jobs of a list, for QUEUE INFO.
func txJobs(tx *exec.Tx, args [][]byte) resp.Value {
	counts := make([]resp.Value, 0, 3)
	for _, t := range [...]jobs.Table{jobs.Taken, jobs.Delayed} {
		n := 0
		if h := jobs.TableOf(tx, t, args[1]); h != nil {
			n = h.Size()
		}
		counts = append(counts, resp.Int(int64(n)))
	}
	dead := 0
	if d, ok, _ := list.At(tx, append(args[1][:len(args[1]):len(args[1])], exec.DeadSuffix...)); ok {
		dead = d.Size()
	}
	counts = append(counts, resp.Int(int64(dead)))
	if tx.Paused(args[1]) {
		counts = append(counts, resp.Int(1))
	}
	return resp.List(counts...)
}

// takeBlocks reports whether QUEUE TAKE has BLOCK.
func takeBlocks(args [][]byte) bool {
	t, fail := parseTaking(args)
	return !fail.IsError() && t.block >= 0
}
