package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/input"
	"github.com/trivetdb/trivet/cmd/trivet/internal/usage"
	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/node/backup"
)

const (
	readSize   = 256 << 10
	retryPause = 200 * time.Millisecond
	logEvery   = 10 * time.Second

	passwordPatience = time.Minute
)

// A chunk is some whole blocks, and their place in the stream.
type chunk struct {
	file
	blocks  []byte
	events  []Event
	changes bool // not all blocks only mark the time
}

func (c *chunk) weight() int64 { return min(int64(len(c.blocks)), maxBuffered) }

// A receiver reads the stream from any node.
type receiver struct {
	*archiver
	at       file // what it has passed on last
	misses   int  // how many nodes in a row could not resume
	started  bool
	followed time.Time // until when
	filter   eventFilter
}

var errNotResumed = errors.New("this node lacks the changes since the last stored one")

func (r *receiver) run(ctx context.Context, mark *bookmark) error {
	if feed, ok := mark.after(r.at); ok {
		r.started = true
		_ = r.receive(ctx, mark.addr, feed) // an error that lasts is reported below
	}
	mark.close()
	var logged time.Time
	for try := 0; ; try++ {
		addr := r.Client.Addresses[try%len(r.Client.Addresses)]
		err := r.follow(ctx, addr)
		switch code, _, _ := strings.Cut(err.Error(), " "); {
		case ctx.Err() != nil:
			return nil
		case err == errNotResumed:
			continue
		case strings.Contains(err.Error(), "REPLCONF option") && !r.started:
			return fmt.Errorf("%s cannot feed an archive: it is a Redis, or an older trivet", addr)
		case !r.started && (slices.Contains([]string{"NOAUTH", "WRONGPASS", "NOPERM"}, code) || usage.Is(err)):
			return fmt.Errorf("%s: %w", addr, err)
		case (code == "WRONGPASS" || code == "NOAUTH") && time.Since(r.followed) > passwordPatience:
			return fmt.Errorf("%s: %w", addr, err) // a restart reads the environment anew
		case time.Since(logged) > logEvery:
			if !r.started && (errors.Is(err, io.EOF) || errors.As(err, new(net.Error))) {
				err = fmt.Errorf("nothing is being archived: %s: %w", input.NoNode, err)
			}
			r.Log.Warn("cannot read the cluster's changes; trying again", "node", addr, "err", admin.Explain(err, r.Client.TLS))
			logged = time.Now()
		}
		sleep(ctx, retryPause)
	}
}

// follow returns why the connection has ended.
func (r *receiver) follow(ctx context.Context, addr string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	conn, err := r.Client.Dial(ctx, addr)
	if err != nil {
		return err
	}
	feed, err := backup.FetchChanges(conn, r.at.stream, r.at.to)
	if err != nil {
		return err
	}
	if r.started = true; feed.ID != r.at.stream || feed.Offset != r.at.to {
		// A node that has just restarted has less than the others. One address may lead to any of them.
		if r.misses++; feed.ID == r.at.stream && r.misses < max(len(r.Client.Addresses), 5) {
			return errNotResumed
		}
		if r.at.stream != "" {
			r.Log.Warn("the cluster no longer has the changes since the last stored one, so the archive has a gap until its next base", "offset", r.at.to)
			r.update(func(p *progress) { p.gap = time.Now().Unix() })
		}
		r.at = file{cluster: shortName(feed.Cluster), stream: feed.ID, to: feed.Offset}
	}
	r.misses = 0
	return r.receive(ctx, addr, feed)
}

// receive reads a stream that goes on where the receiver is, and returns why it has ended.
func (r *receiver) receive(ctx context.Context, addr string, feed backup.Feed) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r.update(func(p *progress) { p.addr = addr })
	r.Log.Info("following the cluster", "node", addr, "offset", feed.Offset)
	go r.report(ctx, addr, feed)
	defer func() { r.followed = time.Now() }()
	return r.read(ctx, feed)
}

func shortName(cluster string) string {
	return fmt.Sprintf("%.12s", strings.ReplaceAll(cluster, "-", ""))
}

// report keeps the connection alive, and tells the cluster what can be restored.
func (r *receiver) report(ctx context.Context, addr string, feed backup.Feed) {
	dialer, err := r.Client.Dialer()
	if err != nil {
		return // the node hangs up, and the next attempt reports this
	}
	node := dialer.Open(addr)
	defer node.Close()
	told := map[string]int64{}
	tell := func(option string, second int64) {
		if second != told[option] && node.Do(ctx, "REPLCONF", option, second).Err() == nil {
			told[option] = second
		}
	}
	for sleep(ctx, time.Second/2) {
		p := r.progress()
		if feed.Send("REPLCONF", "ACK", strconv.FormatInt(p.part.to, 10)) != nil {
			return
		}
		tell("trivet-archive-gap", p.gap)
		if p.part.stream == feed.ID && p.based() && p.part.time >= p.base.time {
			tell("trivet-archived", p.current)
		}
	}
}

func (r *receiver) read(ctx context.Context, feed backup.Feed) error {
	var buf []byte
	var scanner fsm.BlockScanner
	for {
		buf = slices.Grow(buf, readSize)
		n, err := feed.Read(buf[len(buf) : len(buf)+readSize])
		if buf = buf[:len(buf)+n]; err != nil {
			return err
		}
		whole, err := scanner.Scan(buf, len(buf))
		if err != nil {
			return err
		}
		if whole == 0 {
			continue
		}
		blocks := buf[:whole]
		if scanner.Drop(whole); whole > 2*readSize {
			buf = slices.Clone(buf[whole:])
		} else {
			blocks = slices.Clone(blocks)
			buf = buf[:copy(buf, buf[whole:])]
		}
		if err := r.pass(ctx, blocks); err != nil {
			return err
		}
	}
}

// pass hands blocks to the writer.
func (r *receiver) pass(ctx context.Context, blocks []byte) error {
	c := chunk{file: file{time: r.at.time, cluster: r.at.cluster, stream: r.at.stream, from: r.at.to, to: r.at.to, gap: r.at.time == 0}, blocks: blocks}
	for reader := new(fsm.BlockReader); len(blocks) > 0; {
		block, err := reader.Next(blocks)
		if err != nil {
			return err
		}
		if c.time = max(c.time, block.Time/1000); block.Event != "" && c.time > 0 {
			if e := (Event{Time: time.Unix(c.time, 0).UTC(), Text: block.Event, Flush: block.Flush, Stream: c.stream, Offset: c.to}); r.filter.admit(&e) {
				c.events = append(c.events, e)
			}
		}
		c.changes = c.changes || block.Changes
		c.to, blocks = c.to+int64(block.Size), blocks[block.Size:]
	}
	if c.time > 0 { // a run begins with its first time
		if err := r.buffered.Acquire(ctx, c.weight()); err != nil {
			return err
		}
		select {
		case r.chunks <- c:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	r.at = c.file
	return nil
}
