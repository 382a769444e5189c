package web

import (
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
)

// proxied is the header that replaces Authorization behind a proxy that keeps that for
// itself, such as Kubernetes' API server.
const proxied = "X-Trivet-Authorization"

// authorized reports whether look grants a request. If not, it sends the refusal, which names the
// command that a user must be allowed to run.
func authorized(w http.ResponseWriter, r *http.Request, command string, look func(net.Addr, string, string, bool) Access) bool {
	user, password, given := BasicAuth(r)
	switch look(origin(r), user, password, given) {
	case Granted:
		return true
	case Unknown:
		challenge(w, "a user who may run "+command+", and the password\n")
	case Unavailable:
		w.Header().Set("Retry-After", "1")
		text(w, http.StatusServiceUnavailable, "this node does not know this user and password, and has not caught up with a leader yet\n")
	default:
		text(w, http.StatusForbidden, "only a user who may run "+command+" sees this; from another machine, only if a password is set\n")
	}
	return false
}

func challenge(w http.ResponseWriter, body string) {
	w.Header().Set("WWW-Authenticate", `Basic realm="trivet", charset="UTF-8"`)
	text(w, http.StatusUnauthorized, body)
}

// origin returns where a request comes from. An address that is not known counts as another machine.
func origin(r *http.Request) net.Addr {
	from := &net.TCPAddr{}
	if host, _, err := net.SplitHostPort(r.RemoteAddr); err == nil {
		from.IP = net.ParseIP(host)
	}
	return from
}

// BasicAuth returns the user and password of a request, and whether it has them.
func BasicAuth(r *http.Request) (user, password string, given bool) {
	if basic := r.Header.Get(proxied); basic != "" {
		r = &http.Request{Header: http.Header{"Authorization": {basic}}}
	}
	return r.BasicAuth()
}

// knownHosts refuses requests for hosts that are not names of this server. Otherwise a page
// from elsewhere could have its own name resolve to this server, and read from inside the
// network through a visitor's browser (DNS rebinding).
func (s *Server) knownHosts(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !KnownHost(r.Host, s.opts.Hosts) {
			text(w, http.StatusForbidden, fmt.Sprintf("this node is not known as %.100q; to allow that host name, add it to --http-hosts\n", r.Host))
			return
		}
		next.ServeHTTP(w, r)
	})
}

// KnownHost reports whether a request's Host is one of the server's names, or within a name
// that begins with a dot. It also allows what no stranger can own: IP addresses, localhost,
// names without a dot, and those that Kubernetes gives to Services.
func KnownHost(host string, names []string) bool {
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	host = strings.ToLower(strings.TrimSuffix(strings.Trim(host, "[]"), "."))
	address, _, _ := strings.Cut(host, "%")
	switch {
	case !strings.Contains(host, "."), net.ParseIP(address) != nil,
		strings.HasSuffix(host, ".localhost"), strings.HasSuffix(host, ".svc"), strings.HasSuffix(host, ".svc.cluster.local"):
		return true
	}
	return slices.ContainsFunc(names, func(name string) bool {
		name = strings.ToLower(name)
		return name == host || strings.HasPrefix(name, ".") && strings.HasSuffix(host, name)
	})
}
