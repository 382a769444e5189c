package main

import (
	"fmt"
	"net"
	"net/http"
	"sync/atomic"
	"time"
)

// A readiness answers /readyz with 503 until it is told otherwise.
type readiness struct {
	server http.Server
	ready  atomic.Bool
}

func serveReadiness(addr string) (*readiness, error) {
	listener, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("ready-http: %w", err)
	}
	r, routes := &readiness{}, http.NewServeMux()
	routes.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		if !r.ready.Load() {
			http.Error(w, "no changes are stored yet", http.StatusServiceUnavailable)
		}
	})
	r.server.Handler, r.server.ReadTimeout = routes, 10*time.Second
	go r.server.Serve(listener)
	return r, nil
}
