package move

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
)

// slots is the number of hash slots in a Redis Cluster.
const slots = 16384

// owners returns the addresses of a Redis Cluster's primaries, and how many slots they serve together.
func (s *Side) owners(ctx context.Context) (addrs []string, served int, _ error) {
	//lint:ignore SA1019 Redis 6.2 has no CLUSTER SHARDS
	ranges, err := s.client.ClusterSlots(ctx).Result()
	if err != nil {
		return nil, 0, fmt.Errorf("%v is a node of a Redis Cluster, and its other shards are unknown: CLUSTER SLOTS: %w", s, err)
	}
	ownHost, _, _ := net.SplitHostPort(s.addr)
	for _, r := range ranges {
		if len(r.Nodes) > 0 {
			host, port, _ := net.SplitHostPort(r.Nodes[0].Addr)
			addrs, served = append(addrs, net.JoinHostPort(cmp.Or(host, ownHost), port)), served+r.End-r.Start+1
		}
	}
	slices.Sort(addrs)
	return slices.Compact(addrs), served, nil
}

// ownsAllSlots reports whether a Redis Cluster has only one shard.
func (s *Side) ownsAllSlots(ctx context.Context) bool {
	addrs, served, err := s.owners(ctx)
	return err == nil && len(addrs) == 1 && served == slots
}

// shards returns the servers that have a side's keys between them: itself, or all primaries of its Redis Cluster.
func (s *Side) shards(ctx context.Context) ([]*Side, error) {
	if !s.shard || s.ownsAllSlots(ctx) {
		return []*Side{s}, nil
	}
	addrs, served, err := s.owners(ctx)
	if err != nil {
		return nil, err
	}
	if served != slots {
		return nil, fmt.Errorf("the Redis Cluster of %s serves only %d of %d slots, so keys would be missed: repair it first", s.addr, served, slots)
	}
	var all []*Side
	for _, addr := range addrs {
		shard, err := s.peer(ctx, addr)
		if err != nil {
			return nil, fmt.Errorf("a shard of the Redis Cluster does not answer: %w\nRun this command where the addresses of CLUSTER SLOTS can be reached", explainOther(addr, err))
		}
		if !shard.shard || shard.follows {
			return nil, fmt.Errorf("%v is not the primary that CLUSTER SLOTS names: wait until the Redis Cluster has settled", shard)
		}
		// Only the two nodes concerned show a slot that is on its way.
		if nodes := shard.client.ClusterNodes(ctx).Val(); strings.Contains(nodes, "->-") || strings.Contains(nodes, "-<-") {
			return nil, fmt.Errorf("%v is moving slots, so keys could be missed: finish the resharding first", shard)
		}
		all = append(all, shard)
	}
	return all, nil
}
