package console

import (
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/trivetdb/trivet/node/server"
)

// TestExposed sends requests in plain and by TLS to a node whose clients must speak TLS.
func TestExposed(t *testing.T) {
	asked := 0
	c := New(Options{Name: "a", TLS: true, Log: slog.New(slog.DiscardHandler), Connect: func(server.Visitor) net.Conn {
		asked++
		return nil // as while the node starts
	}})
	mux := http.NewServeMux()
	c.Register(mux)
	mux.Handle("GET /{$}", c.Page())
	for _, test := range []struct {
		method, path, from string
		secure             bool
		code, asked        int
	}{
		{"GET", "/", "10.0.0.1:5000", false, 307, 0},
		{"GET", "/", "10.0.0.1:5000", true, 200, 0},
		{"GET", "/", "127.0.0.1:5000", false, 200, 0},
		{"POST", "/api/login", "10.0.0.1:5000", false, 403, 0},
		{"POST", "/api/command", "10.0.0.1:5000", false, 403, 0},
		{"POST", "/api/command", "nowhere", false, 403, 0},
		{"POST", "/api/login", "10.0.0.1:5000", true, 503, 1},
		{"POST", "/api/login", "[::1]:5000", false, 503, 1},
	} {
		r := httptest.NewRequest(test.method, "http://node.example.org:8379"+test.path, strings.NewReader("{}"))
		r.RemoteAddr = test.from
		if test.secure {
			r.TLS = &tls.ConnectionState{}
		}
		asked = 0
		w := httptest.NewRecorder()
		mux.ServeHTTP(w, r)
		if w.Code != test.code || asked != test.asked {
			t.Errorf("%+v: %d, %d connections", test, w.Code, asked)
		}
		if to := w.Header().Get("Location"); test.code == 307 && to != "https://node.example.org:8379/" {
			t.Errorf("sent to %s", to)
		}
	}
}

// TestFiles finds all that the page loads, with the headers that protect it.
func TestFiles(t *testing.T) {
	mux := http.NewServeMux()
	New(Options{}).Register(mux)
	for path, kind := range map[string]string{
		"app.js": "text/javascript", "views/cluster.js": "text/javascript", "style.css": "text/css", "icon.svg": "image/svg+xml",
		"vendor/uPlot.iife.min.js": "text/javascript", "vendor/LICENSE": "text/plain",
	} {
		w := httptest.NewRecorder()
		mux.ServeHTTP(w, httptest.NewRequest("GET", "/console/"+path, nil))
		body, err := io.ReadAll(w.Body)
		if w.Code != 200 || err != nil || len(body) == 0 || !strings.HasPrefix(w.Header().Get("Content-Type"), kind) || w.Header().Get("Content-Security-Policy") != policy {
			t.Errorf("%s: %d, %v", path, w.Code, w.Header())
		}
	}
}

// TestLogins has more logins than a node keeps.
func TestLogins(t *testing.T) {
	var l logins
	first := ""
	for i := range maxLogins + 1 {
		near, far := net.Pipe()
		go func() { _, _ = io.Copy(io.Discard, far) }()
		token := l.add(&login{conn: near, end: time.Now().Add(loginTime), used: time.Now()})
		if i == 0 {
			first = token
			l.by[token].used = l.by[token].used.Add(-time.Minute)
		}
	}
	if len(l.by) != maxLogins || l.find(first) != nil {
		t.Errorf("%d logins are kept", len(l.by))
	}
	for token := range l.by {
		l.by[token].end = l.by[token].end.Add(-2 * loginTime)
	}
	if l.find(first); len(l.by) != 0 {
		t.Errorf("%d logins do not end", len(l.by))
	}
}
