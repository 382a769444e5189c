package console

import (
	"embed"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"mime"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/node/server"
)

// Options are what a Console needs of its node.
type Options struct {
	Name string // of the node
	// Connect opens a connection to the node's server. It returns nil while the node starts.
	Connect func(server.Visitor) net.Conn
	// Refusals returns for each command why the user may not run it, "" where nothing
	// forbids it.
	Refusals func(user string, commands [][]string) []string
	// TLS says that clients must speak TLS. Then others than those on this machine must use
	// https, too.
	TLS bool
	Log *slog.Logger
}

// A Console answers the page's requests. All methods may be called from many goroutines.
type Console struct {
	opts    Options
	logins  logins
	finders finders
	plans   plans
	held    atomic.Int64 // bytes of replies that are not answered yet
}

// New returns a Console.
func New(opts Options) *Console { return &Console{opts: opts} }

//go:embed page
var page embed.FS

// policy has the browser load nothing from elsewhere, run no scripts within the page, and
// show it in no frame.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; " +
	"form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

// Register adds the console to a server. The page itself tells nothing, so everybody gets it.
func (c *Console) Register(mux *http.ServeMux) {
	files, err := fs.Sub(page, "page")
	if err != nil {
		panic(err) // the directory is embedded
	}
	_ = mime.AddExtensionType(".js", "text/javascript") // Windows may know another, which browsers refuse
	serve := http.FileServerFS(files)
	mux.Handle("GET /console/", c.secured(http.StripPrefix("/console/", serve)))
	api := http.NewServeMux()
	api.HandleFunc("POST /api/login", c.login)
	api.HandleFunc("POST /api/logout", c.logout)
	api.HandleFunc("GET /api/session", c.handle(c.session))
	api.HandleFunc("POST /api/refusals", c.handle(c.refusals))
	api.HandleFunc("POST /api/command", c.handle(c.command))
	api.HandleFunc("POST /api/download", c.handle(c.download))
	api.HandleFunc("POST /api/backup", c.handle(c.backup))
	api.HandleFunc("POST /api/queues/plans", c.onQueue(c.plan))
	api.HandleFunc("POST /api/queues/plans/{plan}", c.handle(c.runPlan))
	mux.Handle("GET /queues", c.secured(c.handle(c.queues)))
	mux.Handle("GET /queues/jobs", c.secured(c.onQueue(listJobs)))
	mux.Handle("GET /queues/job", c.secured(c.onQueue(showJob)))
	mux.Handle("GET /queues/errors", c.secured(c.onQueue(groupErrors)))
	mux.Handle("GET /queues/history", c.secured(c.onQueue(showHistory)))
	mux.Handle("GET /queues/workers", c.secured(c.onQueue(listWorkers)))
	mux.Handle("GET /queues/schedulers", c.secured(c.onQueue(listSchedulers)))
	mux.Handle("/api/", c.secured(http.NewCrossOriginProtection().Handler(api)))
}

// Page is the console's first page, for browsers that ask for /.
func (c *Console) Page() http.Handler {
	return c.secured(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if c.exposed(r) { // the redirect keeps the host, which was checked
			host, port, err := net.SplitHostPort(r.Host)
			if err != nil {
				host, port = r.Host, "443"
			}
			http.Redirect(w, r, "https://"+net.JoinHostPort(strings.Trim(host, "[]"), port)+"/", http.StatusTemporaryRedirect)
			return
		}
		http.ServeFileFS(w, r, page, "page/index.html")
	}))
}

// secured sets the headers of all that the console answers.
func (c *Console) secured(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cache-Control", "no-cache") // a new version brings new files
		next.ServeHTTP(w, r)
	})
}

// exposed reports whether a password would cross the network in plain, although clients have
// to use TLS.
func (c *Console) exposed(r *http.Request) bool {
	return c.opts.TLS && r.TLS == nil && !remote(r).IP.IsLoopback()
}

// remote returns where a request comes from. An address that is not known counts as another
// machine.
func remote(r *http.Request) *net.TCPAddr {
	addr, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return &net.TCPAddr{}
	}
	return net.TCPAddrFromAddrPort(addr)
}

// visitor describes who sends a request.
func visitor(r *http.Request, user string) server.Visitor {
	at, _ := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	if at == nil {
		at = &net.TCPAddr{}
	}
	return server.Visitor{From: remote(r), At: at, User: user}
}

// answer sends a value as JSON.
func answer(w http.ResponseWriter, code int, v any) {
	w.Header().Set("Content-Type", "application/json; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	// Who does not read must not keep what maxHeld counts.
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(answerTime))
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(v) // a client that went away is no concern
}

// A failure is the answer to a request that was not carried out.
type failure struct {
	Error string `json:"error"`
	// Consequences are those of a removal that was refused until they are confirmed.
	Consequences string `json:"consequences,omitempty"`
	// TooLarge says that a request for fewer elements may work.
	TooLarge bool `json:"too_large,omitempty"`
}

func fail(w http.ResponseWriter, code int, text string) { answer(w, code, failure{Error: text}) }

// maxRequest is how many bytes a request may have.
const maxRequest = 1 << 20

// decode reads the body of a request into v. If it cannot, it answers and returns false.
func decode(w http.ResponseWriter, r *http.Request, v any) bool {
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxRequest)).Decode(v); err != nil {
		answerResult(w, nil, unreadable(err))
		return false
	}
	return true
}

// unreadable explains why the body of a request could not be decoded.
func unreadable(err error) error {
	if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
		return badRequest("the request is larger than 1 MiB, which is the most that the console accepts; use the command line or a client")
	}
	return badRequest("the request is not the expected JSON: " + err.Error())
}
