package web

import (
	"net/http"
	"net/http/pprof"
)

// NewProfiles returns a server for profiles of the process, which does not listen yet.
// Profiles tell much and cost work, so only its own machine should reach it. It does not
// show the command line, which may contain a password.
func NewProfiles(opts Options) *Server {
	return (&Server{opts: opts}).with(profiles)
}

// guardedProfiles serves profiles to those whom Options.Profile grants them.
func (s *Server) guardedProfiles() http.Handler {
	next := profiles()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if authorized(w, r, "RAFT BACKUP", s.opts.Profile) {
			next.ServeHTTP(w, r)
		}
	})
}

func profiles() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/debug/pprof/", pprof.Index)
	mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("/debug/pprof/symbol", pprof.Symbol)
	mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	return mux
}
