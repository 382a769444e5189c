package info

func writeClients(r *report) {
	c := r.Clients.Census(r.asker)
	r.line("connected_clients", c.Connected)
	r.line("cluster_connections", truth(r.Redirect)*2*r.status.Peers) // Redis Cluster has one each way
	r.line("maxclients", r.MaxClients())
	r.line("client_recent_max_input_buffer", c.MaxInput)
	r.line("client_recent_max_output_buffer", c.MaxOutput)
	r.line("blocked_clients", c.Blocked)
	r.line("node_connected_clients", c.NodeConnected)
	r.line("node_blocked_clients", c.NodeBlocked)
	r.line("jobs_held", truth(r.HoldsJobs()))
	r.line("paused_actions", c.Paused) // as in Valkey
	r.line("paused_timeout_milliseconds", c.PausedFor.Milliseconds())
	r.line("unpaused_nodes", c.UnpausedNodes)
	r.line("paused_nodes", c.PausedNodes)
	r.line("silent_nodes", c.SilentNodes)
	r.line("tracking_clients", r.Tracked.Active())
	r.line("pubsub_clients", c.Subscribers)
	r.line("watching_clients", c.Watchers)
	r.line("active_clients", c.Active)
	r.line("total_watched_keys", c.WatchedKeys)
	r.line("clients_in_timeout_table", c.Timed)
	r.line("total_blocking_keys", c.BlockingKeys)
	r.line("total_blocking_keys_on_nokey", c.BlockingNoKey)
}
