package admin

import (
	"context"
	"strconv"
)

// A Load says how busy a node is.
type Load struct {
	Name    string `json:"name"`
	Role    string `json:"role"` // "unreachable" if the other nodes cannot reach it
	Ops     int64  `json:"ops_per_second"`
	Clients int64  `json:"clients"`
	Blocked int64  `json:"blocked_clients"`
	Memory  int64  `json:"memory_bytes"`
	Data    int64  `json:"data_bytes"`
	Lag     uint64 `json:"lag_entries"`
	Error   string `json:"error,omitempty"` // why the node could not be queried
}

// Loads returns the load of each member.
func (c *Client) Loads(ctx context.Context) ([]Load, error) {
	_, loads, err := EachMember(ctx, c, loadOf)
	return loads, err
}

func loadOf(ctx context.Context, m Member) Load {
	l := Load{Name: m.Name, Role: m.Role, Lag: m.Lag}
	if !m.Alive {
		l.Role, l.Error = "unreachable", "the other nodes cannot reach it"
		return l
	}
	info, err := m.Info(ctx)
	if err != nil {
		l.Error = err.Error()
		return l
	}
	number := func(field string) int64 {
		v, _ := strconv.ParseInt(info[field], 10, 64)
		return v
	}
	l.Ops, l.Clients, l.Blocked = number("instantaneous_ops_per_sec"), number("node_connected_clients"), number("node_blocked_clients")
	l.Memory, l.Data = number("used_memory_rss"), number("used_memory_dataset")
	return l
}
