package move

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"
)

// helloChannel is where Sentinels announce themselves, every two seconds, on each Redis that they watch.
const helloChannel = "__sentinel__:hello"

// watchers returns the starts of the IDs of the Sentinels that are connected to a Redis.
func (s *Side) watchers(ctx context.Context) (ids []string) {
	for _, c := range parseConnections(s.client.ClientList(ctx).Val()) { // none if this user may not list them
		if id := c.sentinel(); id != "" && !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// watched reports whether Sentinels watch a Redis. Either way of telling may be forbidden.
func (s *Side) watched(ctx context.Context) bool {
	return len(s.watchers(ctx)) > 0 || s.client.PubSubNumSub(ctx, helloChannel).Val()[helloChannel] > 0
}

// A hello is what a Sentinel announces.
type hello struct{ sentinel, group string }

// overhear waits for a Sentinel's next announcement.
func (s *Side) overhear(ctx context.Context) (hello, bool) {
	listener := s.client.Subscribe(ctx, helloChannel)
	defer listener.Close()
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	m, err := listener.ReceiveMessage(ctx)
	if err != nil {
		return hello{}, false
	}
	parts := strings.Split(m.Payload, ",")
	if len(parts) != 8 {
		return hello{}, false
	}
	return hello{net.JoinHostPort(parts[0], parts[1]), parts[4]}, true
}

// An instance is how a Sentinel describes a primary, a replica or another Sentinel.
type instance map[string]string

func (i instance) addr() string { return net.JoinHostPort(i["ip"], i["port"]) }

func instanceOf(reply any) instance {
	i := instance{}
	list, _ := reply.([]any)
	for pair := range slices.Chunk(list, 2) {
		i[fmt.Sprint(pair[0])] = fmt.Sprint(pair[len(pair)-1])
	}
	return i
}

// instances runs a subcommand of SENTINEL that lists some.
func (s *Side) instances(ctx context.Context, args ...any) (all []instance, _ error) {
	list, err := s.client.Do(ctx, append([]any{"SENTINEL"}, args...)...).Slice()
	for _, reply := range list {
		all = append(all, instanceOf(reply))
	}
	return all, s.fail(fmt.Sprint("SENTINEL ", args[0]), err)
}

// master returns nil if the Sentinel has no group of that name.
func (s *Side) master(ctx context.Context, group string) (instance, error) {
	all, err := s.instances(ctx, "MASTERS")
	if at := slices.IndexFunc(all, func(i instance) bool { return i["name"] == group }); at >= 0 {
		return all[at], nil
	}
	return nil, err
}

// A roster says who belongs to a Sentinel group. The cluster keeps it once the Sentinels have forgotten it.
type roster struct {
	Name      string                       `json:"name"`
	Servers   []string                     `json:"servers"`   // as the Sentinels reach them
	Sentinels map[string]map[string]string `json:"sentinels"` // their options, by address
}

// keptOptions are those that a Sentinel shows and lets a client set.
var keptOptions = []string{"quorum", "down-after-milliseconds", "failover-timeout", "parallel-syncs"}

// discover asks a Sentinel, and all that it knows, about the group of a primary.
func discover(ctx context.Context, first *Side, primary facts) (r roster, _ error) {
	masters, err := first.instances(ctx, "MASTERS")
	if err != nil {
		return r, err
	}
	var others []string
	for _, m := range masters {
		if others = append(others, fmt.Sprintf("%q at %s", m["name"], m.addr())); m["runid"] == primary.identity {
			if r.Name != "" {
				return r, fmt.Errorf("%v watches %v twice, as %q and %q: remove one with SENTINEL REMOVE", first, primary, r.Name, m["name"])
			}
			r = roster{Name: m["name"], Servers: []string{m.addr()}, Sentinels: map[string]map[string]string{}}
		}
	}
	if r.Name == "" {
		return r, fmt.Errorf("%v does not see %v as a primary. It watches %s. After a failover, run trivet import --follow and the cutover with the new primary",
			first, primary, cmp.Or(strings.Join(others, ", "), "none"))
	}
	addrs, err := sentinelAddrs(ctx, first, r.Name)
	for _, addr := range addrs {
		if err == nil {
			err = r.ask(ctx, first, addr)
		}
	}
	r.Servers = append(r.Servers, primary.replicaAddrs()...) // which the Sentinels are about to find
	return r, err
}

// sentinelAddrs returns the addresses of a group's Sentinels. The first one's is the one that the others know,
// since the operator's may be a Service in front of all.
func sentinelAddrs(ctx context.Context, first *Side, group string) ([]string, error) {
	byID := map[string]string{}
	for queue := []*Side{first}; len(queue) > 0; queue = queue[1:] {
		known, err := queue[0].instances(ctx, "SENTINELS", group)
		if err != nil {
			return nil, err
		}
		for _, i := range known {
			if byID[i["runid"]] != "" {
				continue
			}
			byID[i["runid"]] = i.addr()
			s, err := first.member(ctx, i.addr(), group)
			if err != nil {
				return nil, err
			}
			queue = append(queue, s)
		}
	}
	id, err := first.client.Do(ctx, "SENTINEL", "MYID").Text()
	byID[id] = cmp.Or(byID[id], first.addr)
	return slices.Compact(slices.Sorted(maps.Values(byID))), first.fail("SENTINEL MYID", err)
}

// member connects to a Redis or a Sentinel of a group. All must answer: one that came back later would not know
// of the cutover.
func (s *Side) member(ctx context.Context, addr, group string) (*Side, error) {
	if at := slices.IndexFunc(s.peers, func(p *Side) bool { return p.addr == addr }); at >= 0 {
		return s.peers[at], nil
	}
	p, err := s.peer(ctx, addr)
	if err != nil {
		return nil, fmt.Errorf("a member of the Sentinel group %q does not answer: %w\nStart it, or run this command where it can be reached. "+
			"If it is gone for good, send SENTINEL RESET %[1]q to one Sentinel after the other", group, err)
	}
	return p, nil
}

// ask adds what one Sentinel knows.
func (r *roster) ask(ctx context.Context, first *Side, addr string) error {
	s, err := first.member(ctx, addr, r.Name)
	if err != nil {
		return err
	}
	m, err := s.master(ctx, r.Name)
	replicas, errReplicas := s.instances(ctx, "REPLICAS", r.Name)
	for _, i := range replicas {
		if i["port"] != "0" && !slices.Contains(r.Servers, i.addr()) { // the cluster itself tells no port
			r.Servers = append(r.Servers, i.addr())
		}
	}
	r.Sentinels[addr] = map[string]string{}
	for _, name := range keptOptions {
		r.Sentinels[addr][name] = m[name]
	}
	quorum, _ := strconv.Atoi(m["quorum"])
	r.Sentinels[addr]["quorum"] = strconv.Itoa(quorum % unreachable) // a killed cutover may have raised it
	return errors.Join(err, errReplicas)
}
