//go:build browser

package console

import (
	"context"
	"net/http"
	"slices"
	"syscall"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/test/cluster"
)

// controls lets a script cause incidents at the nodes that a request names.
func controls(c *cluster.Cluster) http.Handler {
	mux := http.NewServeMux()
	for path, act := range map[string]func(*cluster.Node){
		"/kill":   (*cluster.Node).Kill,
		"/freeze": (*cluster.Node).Suspend,
		"/restart": func(n *cluster.Node) {
			n.Kill()
			n.Start()
			awaitReady(c, n)
		},
	} {
		mux.HandleFunc(path, func(_ http.ResponseWriter, r *http.Request) {
			for _, n := range c.Nodes {
				if slices.Contains(r.URL.Query()["node"], n.Name) {
					act(n)
				}
			}
		})
	}
	mux.HandleFunc("/heal", func(http.ResponseWriter, *http.Request) {
		for _, n := range c.Nodes {
			if !n.Running() {
				n.Start()
			}
			n.Signal(syscall.SIGCONT)
		}
		for _, n := range c.Nodes {
			awaitReady(c, n)
		}
	})
	return mux
}

// awaitReady waits until a node serves clients, or knows that it was removed.
func awaitReady(c *cluster.Cluster, n *cluster.Node) {
	c.Until(n.Name+" is ready", cluster.Patience, func(ctx context.Context) bool {
		client := redis.NewClient(&redis.Options{Addr: n.Redis, Password: password, MaxRetries: -1})
		defer client.Close()
		err := client.Exists(ctx, "any").Err()
		return err == nil || redis.HasErrorPrefix(err, "MASTERDOWN This node was removed")
	})
}
