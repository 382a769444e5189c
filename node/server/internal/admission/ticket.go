package admission

import (
	"cmp"
	"strings"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// MaxJob is the bytes of a write with one job of the largest size.
const MaxJob = 65 << 20

// maxLogged is the largest request of a Producer, in bytes, that gets into the log of a full disk.
const maxLogged = 64 << 10

var errDiskFull = spec.ErrorID("disk-full+").Reply()

// A Ticket follows a group of writes until each has run or was refused. The zero value is for a new group.
type Ticket struct {
	// Waited is for how long the writes were held back.
	Waited time.Duration

	first    attempt
	single   bool // a request has been held, so they go one by one
	final    bool // one has been refused, so those like it go together and are not held
	caughtUp bool // the node knows of all addresses that had taken a job when the group came
	refusals int
}

// An attempt is what is known of the first request that has not run.
type attempt struct {
	refusal         fsm.Refusal // the last one, which has not been dealt with
	worker, reserve bool        // see fsm.Group
	granted         bool        // reserve is a Producer's grant
	sentAsWorker    bool        // so only space was lacking
	since           time.Time   // it has waited
	pause           time.Duration
}

func (a *attempt) refused() bool { return a.refusal.Reply.IsError() }

// Holding reports whether the next Admit may wait, so that earlier replies should go out first.
func (t *Ticket) Holding() bool { return t.single }

// A Verdict says what happens to the next requests of a group.
type Verdict struct {
	Send    int        // so many go into the log; 0 for all
	Refusal resp.Value // if it is an error, it is the reply to the first, and nothing is sent
}

// Admit decides on the rest of a group, and sets its flags. It may wait. First describes the first request, and is not
// called while there is space. The error ends the session: libraries repeat a write that got no reply.
func (c *Client) Admit(t *Ticket, g *fsm.Group, first func() Request) (v Verdict, err error) {
	level := c.c.Backend.Level()
	holds := fsm.FeaturePermits.On(level)
	t.first.worker = t.first.worker || c.isWorker()
	if t.single || !t.first.worker && (c.Scarce() || !holds && c.c.limits()) {
		v, err = c.decide(t, first())
	}
	g.Worker, g.Reserve, g.Holds = t.first.worker, t.first.reserve, !t.final
	if !holds {
		t.first.downgrade(g, level)
	}
	return v, err
}

// downgrade replaces a group's flags by the nearest ones that an earlier level has. Sessions use level 5 during a rolling upgrade.
func (a *attempt) downgrade(g *fsm.Group, level uint64) {
	lends := fsm.FeatureWaitingPushes.On(level)
	g.Worker = a.worker && fsm.FeatureShortages.On(level)
	g.Reserve = lends && (a.worker || a.reserve && !a.granted)
	g.Starts = lends && a.granted
	g.Holds = false
}

// AdmitPop sets the flags of a blocking pop. It needs no ticket, since its client simply waits on if it is refused.
func (c *Client) AdmitPop(g *fsm.Group) {
	g.Worker = fsm.FeatureShortages.On(c.c.Backend.Level())
	g.Reserve, g.Starts, g.Holds = false, false, false
}

func (c *Client) decide(t *Ticket, r Request) (Verdict, error) {
	a, role := &t.first, c.Role()
	if !a.refused() && !a.worker && !a.reserve {
		reserve := c.reserve()
		a.refusal = c.foresee(role, r, reserve)
		a.reserve = !a.refused() && reserve.Size > 0 && mayStore(role, r, reserve)
	}
	if !a.refused() {
		return Verdict{Send: c.portion(t, role, r)}, nil
	}
	t.single, t.final = true, false
	a.worker = a.worker || r.Exempt
	if role == Producer && !a.worker && !t.caughtUp {
		t.caughtUp = true
		_, _ = c.c.Backend.CatchUp(c.ctx, true) // without a leader, what the node knows has to do
		role = c.Role()
	}
	refusal := a.refusal
	a.refusal = fsm.Refusal{}
	switch {
	case refusal.Jobs < 0: // that loses nothing, and the client may have to finish other jobs first
	case role != Producer || a.worker:
		return Verdict{Send: 1}, c.hold(t, role, r, refusal)
	case c.excuse(a, r, refusal):
		return Verdict{Send: 1}, nil
	}
	t.first, t.final = attempt{}, role == Producer
	c.delayRefusal(t)
	return Verdict{Refusal: refusal.Reply}, nil
}

// portion returns Verdict.Send for requests that have not been refused.
func (c *Client) portion(t *Ticket, role Role, r Request) int {
	screened := role == Producer && c.c.diskFull.Load() // each is looked at before it takes space in the log
	t.final = t.final && role == Producer && !screened
	switch {
	case t.final:
		return r.Alike
	case t.single, screened:
		return 1
	case role == Unknown && !fsm.FeaturePermits.On(c.c.Backend.Level()): // the state would go on after a refusal
		return 1
	case t.first.reserve && !r.stores: // the permit is not for what follows
		return r.Alike
	}
	return 0
}

// foresee returns the refusal that the state is sure to give, if there is one. On a full disk the log has no space to spare.
func (c *Client) foresee(role Role, r Request, reserve fsm.Reserve) fsm.Refusal {
	diskFull := c.c.diskFull.Load()
	switch {
	case role == Producer && diskFull && (r.produces || r.stores && !r.mayTake && r.bytes > maxLogged):
		return fsm.Refusal{Reply: errDiskFull, Jobs: r.jobs}
	case role == Unknown && reserve.Size > 0 && r.jobs > 0:
		return fsm.Refusal{Reply: reserve.Refusal, Jobs: r.jobs}
	}
	return fsm.Refusal{}
}

// mayStore reports whether a request may add other data than jobs without waiting.
func mayStore(role Role, r Request, reserve fsm.Reserve) bool {
	if !r.stores { // a deadline takes memory, and so may a deletion
		return role == Unknown || reserve.Used < slowPops
	}
	return role == Unknown && reserve.Used-reserve.Queued < sharedData
}

// excuse reports whether a Producer's refused request gets another attempt, and permits it. A connection may put
// back the jobs that it has taken, and store what a worker needs to start.
func (c *Client) excuse(a *attempt, r Request, refusal fsm.Refusal) bool {
	if jobs := max(refusal.Jobs, r.jobs); jobs > 0 {
		a.worker = jobs <= c.credit
		if a.worker {
			c.credit -= jobs
		}
		return a.worker
	}
	bytes := cmp.Or(refusal.Bytes, int64(r.bytes))
	if a.reserve || r.produces || c.granted+bytes > connectionGrant || !c.pool().grants.take(c.host, bytes, c.reserve()) {
		return false
	}
	c.granted += bytes
	a.reserve, a.granted = true, true
	return true
}

// Accept returns the replies to those requests of a group that need not be sent again.
func (c *Client) Accept(t *Ticket, g *fsm.Group, replies []resp.Value) []resp.Value {
	n := len(replies)
	if t.final {
		for range countRefusals(replies) {
			c.delayRefusal(t)
		}
		t.final, t.first = false, attempt{}
		return replies
	}
	var refusal fsm.Refusal
	for ; n > 0 && replies[n-1].Kind == resp.Error; n-- {
		r, ok := fsm.RefusalOf(replies[n-1])
		if !ok && (g.Size() > MaxJob || !lacksMemory(r.Reply)) {
			break
		}
		refusal = r
	}
	if n > 0 {
		t.first = attempt{}
	}
	if n < len(replies) {
		t.single = true
		t.first.refusal, t.first.sentAsWorker = refusal, g.Worker || t.first.worker
	}
	return replies[:n]
}

// lacksMemory reports whether a reply refuses a large write for the memory that the data take now.
func lacksMemory(v resp.Value) bool {
	v.Str = strings.TrimPrefix(v.Str, fsm.ExecAbort)
	return spec.ErrorID("large-memory").Matches(v)
}

func countRefusals(replies []resp.Value) (n int) {
	for _, v := range replies {
		if _, ok := fsm.RefusalOf(v); ok {
			n++
		}
	}
	return n
}
