package info

import "time"

// Clients is a census of clients. The first group of fields is about all nodes, the rest about this one.
type Clients struct {
	Connected, Blocked          int64
	BlockingKeys, BlockingNoKey int // keys that clients wait for, and those whose deletion ends the wait
	UnpausedNodes               int // without those that are known to be down, but with those that do not answer

	NodeConnected, NodeBlocked           int64
	Limit                                int
	MaxInput, MaxOutput                  int64 // the largest buffers, in bytes
	Subscribers, Watchers, Active, Timed int   // Timed ones are blocked with a timeout
	WatchedKeys                          int
	Paused                               string // none, write or all
	PausedFor                            time.Duration
}

func writeClients(r *report) {
	c := r.Clients()
	r.line("connected_clients", c.Connected)
	r.line("cluster_connections", truth(r.Redirect)*2*r.status.Peers) // Redis Cluster has one each way
	r.line("maxclients", c.Limit)
	r.line("client_recent_max_input_buffer", c.MaxInput)
	r.line("client_recent_max_output_buffer", c.MaxOutput)
	r.line("blocked_clients", c.Blocked)
	r.line("node_connected_clients", c.NodeConnected)
	r.line("node_blocked_clients", c.NodeBlocked)
	r.line("jobs_held", truth(r.HoldsJobs()))
	r.line("paused_actions", c.Paused) // as in Valkey
	r.line("paused_timeout_milliseconds", c.PausedFor.Milliseconds())
	r.line("unpaused_nodes", c.UnpausedNodes)
	r.line("tracking_clients", r.Tracked.Active())
	r.line("pubsub_clients", c.Subscribers)
	r.line("watching_clients", c.Watchers)
	r.line("active_clients", c.Active)
	r.line("total_watched_keys", c.WatchedKeys)
	r.line("clients_in_timeout_table", c.Timed)
	r.line("total_blocking_keys", c.BlockingKeys)
	r.line("total_blocking_keys_on_nokey", c.BlockingNoKey)
}
