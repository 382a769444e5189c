package web

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/trivetdb/trivet/node/internal/logging"
)

// Options are what a Server shows. What is left out answers 404.
type Options struct {
	Ready    func() []Condition            // asked at each /readyz; nil is always ready
	Status   func(ctx context.Context) any // rendered as JSON at /status
	Gatherer prometheus.Gatherer           // rendered at /metrics
	Log      *slog.Logger                  // default: none
	// Home is the page that browsers get at /. Others get a list of paths.
	Home http.Handler
	// More adds what else is served.
	More func(*http.ServeMux)

	// Hosts are names of this server, besides those that KnownHost allows.
	Hosts []string
	// Look says whether a request for /status is answered; nil is always. Given says that
	// the request has a user and a password.
	Look func(from net.Addr, user, password string, given bool) Access
	// Scrape returns what a request for /metrics gets in place of Gatherer, unless it refuses it.
	Scrape func(from net.Addr, user, password string, given bool) (prometheus.Gatherer, Access)
	// Profile is like Look, for /debug/pprof/. If it is nil, there are no profiles.
	Profile func(from net.Addr, user, password string, given bool) Access
}

// Access says whether somebody may see something.
type Access uint8

// What Look returns.
const (
	Granted     Access = iota
	Unknown            // needs another user and password: 401
	Forbidden          // 403
	Unavailable        // the node does not know the users yet: 503
)

// A Condition is one of the things that must hold for a node to be ready.
type Condition struct {
	Name   string
	OK     bool
	Detail string // why it does not hold
}

// A Server answers HTTP requests.
type Server struct {
	http http.Server
	opts Options
}

// New returns a server that does not listen yet.
func New(opts Options) *Server {
	s := &Server{opts: opts}
	return s.with(s.routes)
}

// with completes a server that answers what routes returns.
func (s *Server) with(routes func() http.Handler) *Server {
	if s.opts.Log == nil {
		s.opts.Log = slog.New(slog.DiscardHandler)
	}
	s.http = http.Server{
		Handler:           s.knownHosts(routes()),
		ErrorLog:          logging.Lines(s.opts.Log, "http: "),
		ReadHeaderTimeout: 5 * time.Second,
		ReadTimeout:       10 * time.Second,
		IdleTimeout:       2 * time.Minute,
		MaxHeaderBytes:    64 << 10,
		// No WriteTimeout: a profile takes as long as it was asked to.
	}
	return s
}

// Serve answers connections of l until Shutdown, and returns nil then.
func (s *Server) Serve(l net.Listener) error {
	if err := s.http.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve http: %w", err)
	}
	return nil
}

// Shutdown stops listening and waits for open requests. When ctx ends, it cuts them off.
func (s *Server) Shutdown(ctx context.Context) error {
	if err := s.http.Shutdown(ctx); err != nil {
		return errors.Join(err, s.http.Close())
	}
	return nil
}

// routes serves only what the options have. Probes need no user; /status does.
func (s *Server) routes() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", s.index)
	mux.HandleFunc("GET /livez", live)
	mux.HandleFunc("GET /readyz", s.ready)
	if s.opts.Status != nil {
		mux.HandleFunc("GET /status", s.status)
	}
	if s.opts.Gatherer != nil {
		mux.HandleFunc("GET /metrics", s.metrics)
	}
	if s.opts.Profile != nil {
		mux.Handle("/debug/pprof/", s.guardedProfiles())
	}
	if s.opts.More != nil {
		s.opts.More(mux)
	}
	return mux
}

const indexPage = `trivet

/              the console, in a browser
/livez         the process serves
/readyz        the node can serve clients, and if not, why
/status        what the node knows of itself and the cluster, as JSON
/metrics       for Prometheus
/debug/pprof/  profiles, for administrators
`

func (s *Server) index(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Vary", "Accept")
	if s.opts.Home != nil && strings.Contains(r.Header.Get("Accept"), "text/html") {
		s.opts.Home.ServeHTTP(w, r)
		return
	}
	text(w, http.StatusOK, indexPage)
}

func live(w http.ResponseWriter, _ *http.Request) { text(w, http.StatusOK, "ok\n") }

// ready lists the conditions in the form of Kubernetes' own programs, always with all
// details, so ?verbose makes no difference.
func (s *Server) ready(w http.ResponseWriter, _ *http.Request) {
	var conditions []Condition
	if s.opts.Ready != nil {
		conditions = s.opts.Ready()
	}
	var b strings.Builder
	code, verdict := http.StatusOK, "passed"
	for _, c := range conditions {
		if c.OK {
			fmt.Fprintf(&b, "[+]%s ok\n", c.Name)
			continue
		}
		code, verdict = http.StatusServiceUnavailable, "failed"
		why := strings.Fields(cmp.Or(c.Detail, "failed")) // one line a condition
		fmt.Fprintf(&b, "[-]%s %s\n", c.Name, strings.Join(why, " "))
	}
	fmt.Fprintf(&b, "readyz check %s\n", verdict)
	text(w, code, b.String())
}

func (s *Server) metrics(w http.ResponseWriter, r *http.Request) {
	gatherer, access := s.opts.Gatherer, Granted
	if s.opts.Scrape != nil {
		user, password, given := BasicAuth(r)
		gatherer, access = s.opts.Scrape(origin(r), user, password, given)
	}
	if access != Granted {
		challenge(w, "wrong user or password; without any, the metrics name no queues\n")
		return
	}
	promhttp.HandlerFor(gatherer, promhttp.HandlerOpts{
		ErrorLog: logging.Lines(s.opts.Log, ""),
		// One faulty collector must not hide the others.
		ErrorHandling: promhttp.ContinueOnError,
	}).ServeHTTP(w, r)
}

func (s *Server) status(w http.ResponseWriter, r *http.Request) {
	if s.opts.Look != nil && !authorized(w, r, "RAFT STATUS", s.opts.Look) {
		return
	}
	b, err := json.MarshalIndent(s.opts.Status(r.Context()), "", "  ")
	if err != nil {
		s.opts.Log.Error("cannot encode the status as JSON: please report this bug", "err", err)
		http.Error(w, "cannot encode the status as JSON: please report this bug", http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	_, _ = w.Write(append(b, '\n')) // a client that went away is no concern
}

func text(w http.ResponseWriter, code int, body string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.WriteHeader(code)
	_, _ = w.Write([]byte(body))
}
