package virtual

import (
	"net"
	"path"
	"strings"
	"time"

	"github.com/trivetdb/trivet/node/internal/host"
	"github.com/trivetdb/trivet/node/internal/sim/memfs"
	"github.com/trivetdb/trivet/node/internal/sim/memnet"
	"github.com/trivetdb/trivet/node/internal/sim/portable"
	"github.com/trivetdb/trivet/node/internal/vfs"
)

// A Machine runs one process at a time, and keeps its disk from one to the next.
type Machine struct {
	Name string

	world     *World
	disk      *memfs.Disk
	process   *Process      // nil if none runs
	skew      time.Duration // of the clock
	slow      time.Duration // added to each sync
	frozen    time.Time     // until then the disk does nothing
	onDisk    func(memfs.Op, string)
	onCompute func(input []byte, progress func(steps int))
}

// A Process has what one node.Open needs from its machine.
type Process struct {
	Host    *host.Host      // for Config.Host
	Network *memnet.Process // for Config.Network

	machine *Machine
	ended   chan struct{}
}

// Start begins a process, and kills the one before if it still runs. The observer may be nil.
func (m *Machine) Start(observer host.Observer) *Process {
	w := m.world
	w.mu.Lock()
	defer w.mu.Unlock()
	if m.process != nil {
		m.process.end(false)
	}
	p := &Process{Network: w.Net.Start(m.Name), machine: m, ended: make(chan struct{})}
	p.Host = &host.Host{
		FS: portable.FS{FS: m.disk}, SegmentSize: w.opts.SegmentSize, Lookup: w.Net.Lookup, Gossip: p.Network.Gossip, Observer: observer, Shared: true, Compute: p.compute,
		Listen: func(_, addr string) (net.Listener, error) { return p.Network.Listen(addr) },
	}
	m.disk.Hook, m.process = p.access, p
	return p
}

// change runs f with the world's lock held.
func (m *Machine) change(f func()) {
	m.world.mu.Lock()
	defer m.world.mu.Unlock()
	f()
}

// Files returns the machine's disk. The result is good until the current process ends.
func (m *Machine) Files() (files vfs.FS) {
	m.change(func() { files = m.disk })
	return files
}

// ReplaceDisk kills the process, if one runs, and gives the machine an empty disk.
func (m *Machine) ReplaceDisk() { m.RestoreDisk(Image{memfs.New()}) }

// An Image is a copy of a disk, as a snapshot of a volume is.
type Image struct{ disk *memfs.Disk }

// CopyDisk returns what the next process would find if the current one were killed now.
func (m *Machine) CopyDisk() (image Image) {
	m.change(func() { image.disk = m.disk.Crash() })
	image.disk.Unfill()
	return image
}

// RestoreDisk kills the process, if one runs, and gives the machine a disk with the contents of an image.
func (m *Machine) RestoreDisk(image Image) {
	m.change(func() {
		if m.process != nil {
			m.process.end(false)
		}
		m.disk = image.disk.Crash()
	})
}

// FillDisk takes up all free space but some bytes.
func (m *Machine) FillDisk(leave int64) { m.change(func() { m.disk.Fill(leave) }) }

// UnfillDisk undoes FillDisk.
func (m *Machine) UnfillDisk() { m.change(func() { m.disk.Unfill() }) }

// DamageFile damages a byte of a file until MendDisk; see memfs.Disk.Damage.
func (m *Machine) DamageFile(name string, offset int64, mask byte) (done bool) {
	m.change(func() { done = m.disk.Damage(name, offset, mask) })
	return done
}

// MendDisk undoes DamageFile.
func (m *Machine) MendDisk() { m.change(func() { m.disk.Mend() }) }

// FailNextRead has the current process's next read of a file with the suffix fail.
func (m *Machine) FailNextRead(suffix string) { m.change(func() { m.disk.FailNextRead(suffix) }) }

// SlowDisk makes each sync take so much longer.
func (m *Machine) SlowDisk(by time.Duration) { m.change(func() { m.slow = by }) }

// FreezeDisk holds up the disk for a time.
func (m *Machine) FreezeDisk(d time.Duration) { m.change(func() { m.frozen = time.Now().Add(d) }) }

// Pause holds up the machine's disk and network for a time. Its timers still fire, since a
// goroutine cannot be suspended.
func (m *Machine) Pause(d time.Duration) {
	m.FreezeDisk(d)
	m.world.Net.Pause(m.Name, time.Now().Add(d))
}

// SkewClock sets how far the machine's clock is ahead.
func (m *Machine) SkewClock(by time.Duration) { m.change(func() { m.skew = by }) }

// OnDisk has f called before each access to the disk; nil ends that. It may end the process. It
// may block at a Sync of a segment or of raft's term, on a channel or in time.Sleep.
func (m *Machine) OnDisk(f func(op memfs.Op, path string)) { m.change(func() { m.onDisk = f }) }

// OnCompute sets the machine's host.Host.Compute, for all its processes; nil ends that.
func (m *Machine) OnCompute(f func(input []byte, progress func(steps int))) {
	m.change(func() { m.onCompute = f })
}

// Work takes a time, as a long command does. It is for the function given to OnCompute.
func Work(d time.Duration, progress func(steps int)) {
	const slice = 100 * time.Millisecond
	for ; d > 0; d -= slice {
		progress(1 << 20)
		time.Sleep(min(d, slice))
	}
}

func (p *Process) compute(input []byte, progress func(steps int)) {
	var f func([]byte, func(int))
	if p.machine.change(func() { f = p.machine.onCompute }); f != nil {
		f(input, progress)
	}
}

// Clock is for Config.Clock.
func (p *Process) Clock() (now time.Time) {
	p.machine.change(func() { now = time.Now().Add(p.machine.skew) })
	return now
}

// Kill ends the process at this instant, as SIGKILL does. Nothing that its goroutines do from
// now on reaches the disk or the network. The caller still has to stop them, with Node.Kill.
func (p *Process) Kill() { p.machine.change(func() { p.end(false) }) }

// LosePower is Kill for the whole machine: unsynced writes are lost or torn, and its peers hear
// nothing.
func (p *Process) LosePower() { p.machine.change(func() { p.end(true) }) }

// Ended is closed when the process has ended. It takes the lock, so that nobody sees a process that is half dead.
func (p *Process) Ended() (ended <-chan struct{}) {
	p.machine.change(func() { ended = p.ended })
	return ended
}

func (p *Process) end(power bool) {
	m := p.machine
	if m.process != p {
		return
	}
	m.process = nil
	old := m.disk
	if power {
		m.disk = old.LosePower(m.world.rand)
		p.Network.LosePower()
	} else {
		m.disk = old.Crash()
		p.Network.Kill()
	}
	old.Unfill()
	close(p.ended) // last, because it wakes the goroutines that wait for the disk
}

// access is the hook of the process's disk.
func (p *Process) access(op memfs.Op, name string) {
	m := p.machine
	var onDisk func(memfs.Op, string)
	var delay time.Duration
	m.change(func() {
		if m.process == p {
			onDisk, delay = m.onDisk, m.delay(op, name)
		}
	})
	if onDisk != nil {
		onDisk(op, name)
	}
	if delay <= 0 {
		return
	}
	timer := time.NewTimer(delay)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-p.ended:
	}
}

// delay draws how long an access takes.
func (m *Machine) delay(op memfs.Op, name string) time.Duration {
	if instant(op, name) {
		return 0
	}
	usual, r := m.world.opts.Sync, m.world.rand
	delay := max(0, time.Until(m.frozen))
	switch {
	case op == memfs.Sync:
		delay += m.slow + usual.draw(r)
	case r.Float64() < usual.Rare/4:
		delay += Latency{Usual: usual.Usual, Rare: 1, Worst: usual.Worst}.draw(r)
	}
	return delay
}

// instant reports whether an access must take no time. A goroutine that waits for a sync.Mutex
// stops virtual time, and raft-wal holds one while it starts a new segment, as does a node while it
// records a new level or a brief command reads cold data. The files applying and timeline are memory on a real machine.
func instant(op memfs.Op, name string) bool {
	switch path.Base(name) {
	case "trivet.wal", "trivet.level", "applying", "timeline":
		return true
	}
	if path.Ext(name) == ".seg" && (op == memfs.Read || op == memfs.Rename) {
		return true
	}
	return (op == memfs.Rename || op == memfs.Remove) && strings.Contains(name, "/wal/")
}
