package gossip

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/trivetdb/trivet/node/internal/host"
)

const (
	joinSoon   = time.Second      // between attempts while nodes are missing
	joinLater  = 15 * time.Second // between looks at the names otherwise
	lookupTime = 2 * time.Second
)

// A joiner keeps looking for the nodes that this one was told to find. They may start later,
// move, or be cut off for so long that both sides have given up.
type joiner struct {
	machine *host.Host
	targets []string // host:port
	self    string   // this node's own address, which its targets may contain
	list    *memberlist.Memberlist
	peers   *peers
	log     *slog.Logger

	last       string      // what was last logged
	mismatched atomic.Bool // see Gossip.Mismatched
	searched   atomic.Bool // see Gossip.Searched
	quorate    atomic.Bool // see Gossip.Quorate
}

// keyErrors are memberlist's errors for a node with other keys. It exports no values for them.
var keyErrors = []struct {
	text     string
	mismatch bool // only one of the two nodes encrypts
	cause    string
}{
	{"no installed keys could decrypt", false, "that node has a different peer secret or gossip key or, if the nodes have neither, a different password"},
	{"remote state is encrypted and", true, "that node has a peer secret, a gossip key or a password, and this one has none"},
	{"remote state is not encrypted", true, "this node has a peer secret, a gossip key or a password, and that one has none, or is being upgraded"},
}

// explain returns an error of Join in one line, with the setting that causes it if it is about keys.
func explain(err error) (mismatch bool, _ error) {
	for _, known := range keyErrors {
		if strings.Contains(err.Error(), known.text) {
			return known.mismatch, fmt.Errorf("%s; give all nodes the same (%w)", known.cause, flat(err))
		}
	}
	return false, flat(err)
}

// run joins until ctx ends. While all is well it looks again now and then, or as soon
// as a node was heard of at a new address.
func (j *joiner) run(ctx context.Context) {
	for {
		wait, kick := joinLater, j.peers.kick
		if !j.round(ctx) {
			wait, kick = joinSoon, nil // no sooner than that
		}
		select {
		case <-ctx.Done():
			return
		case <-kick:
		case <-time.After(wait):
		}
	}
}

// round joins all targets that are not known to be alive, and reports whether none is
// missing then.
func (j *joiner) round(ctx context.Context) bool {
	addrs, counted, errs := j.resolve()
	silent := len(errs) // names without an address
	nodes := 1 + len(counted) + silent
	j.peers.name(addrs)
	targets, moved := len(addrs), j.peers.sought()
	addrs = append(addrs, moved...)
	alive := j.peers.alive()
	mismatched := false
	for i, addr := range addrs {
		if alive[addr] || ctx.Err() != nil {
			continue
		}
		if _, err := j.list.Join([]string{addr}); err != nil {
			mismatch, why := explain(err)
			errs = append(errs, fmt.Errorf("join %s: %w", addr, why))
			mismatched = mismatched || mismatch && i < targets // only the operator's addresses count
			if counted[addr] {
				silent++
			}
		}
	}
	j.mismatched.Store(mismatched)
	j.quorate.Store(2*silent < nodes)
	j.searched.Store(true)
	if ctx.Err() == nil {
		j.report(errs)
	}
	n := len(j.peers.alive())
	return len(moved) == 0 && len(errs) == 0 && (len(j.targets) == 0 || n > 0 && n >= len(addrs))
}

// resolve returns the addresses of all targets except this node's own, each once. memberlist
// alone would first ask the name server for all records over TCP, which some never answer.
//
// Counted has those that stand for a node each: of a name with IPv4 and IPv6 addresses, only one kind.
func (j *joiner) resolve() (addrs []string, counted map[string]bool, errs []error) {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTime)
	defer cancel()
	seen, counted := map[string]bool{j.self: true}, map[string]bool{}
	for _, target := range j.targets {
		host, port, err := split(target)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		ips := []string{host}
		if net.ParseIP(host) == nil {
			if ips, err = lookup(ctx, j.machine, host); err != nil {
				errs = append(errs, err)
				continue
			}
		}
		family := ips[0]
		if i := slices.IndexFunc(ips, func(ip string) bool { return isIPv6(ip) == strings.HasPrefix(j.self, "[") }); i >= 0 {
			family = ips[i]
		}
		for _, ip := range ips {
			addr := net.JoinHostPort(ip, strconv.Itoa(port))
			if !seen[addr] {
				seen[addr] = true
				addrs = append(addrs, addr)
			}
			if addr != j.self && isIPv6(ip) == isIPv6(family) {
				counted[addr] = true
			}
		}
	}
	return addrs, counted, errs
}

func isIPv6(ip string) bool { return strings.Contains(ip, ":") }

// report logs what is wrong when that has changed, not at each attempt.
func (j *joiner) report(errs []error) {
	lines := make([]string, len(errs))
	for i, err := range errs {
		lines[i] = err.Error()
	}
	sort.Strings(lines)
	now := strings.Join(lines, "; ")
	switch {
	case now == j.last:
		return
	case now == "":
		j.log.Info("gossip found all join addresses")
	default:
		j.log.Warn("gossip has not found all join addresses, still trying; if this persists, check that those nodes are running, and that their gossip ports are open", "err", now)
	}
	j.last = now
}

// flat returns the cause in one line, without what differs between attempts, such as the
// local port.
func flat(err error) error {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Err != nil {
		return op.Err
	}
	return errors.New(strings.Join(strings.Fields(err.Error()), " "))
}
