package load

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/redis/go-redis/v9"
)

// Port is where Serve listens.
const Port = 8080

// patience is how long a request waits for clients that get no answer.
const patience = 100 * time.Second

// Handler lets a Load be told what to do: POST /configure with a Config, POST
// /next?name=ROUND and POST /check, which answer a Report. POST /call with a list
// of strings runs a command and answers its reply as text. POST
// /serial?name=HOST:PORT answers the serial number of the certificate there.
// POST /push and POST /pop with a Jobs fill and drain the backlog.
// Errors are answered as text with status 500.
func (l *Load) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /ready", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("POST /configure", func(w http.ResponseWriter, r *http.Request) {
		var c Config
		err := json.NewDecoder(r.Body).Decode(&c)
		if err == nil {
			err = l.Configure(c)
		}
		answer(w, struct{}{}, err)
	})
	mux.HandleFunc("POST /next", func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), patience)
		defer cancel()
		report, err := l.Next(ctx, r.FormValue("name"))
		answer(w, report, err)
	})
	mux.HandleFunc("POST /check", func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), patience)
		defer cancel()
		report, err := l.Check(ctx)
		answer(w, report, err)
	})
	mux.HandleFunc("POST /call", func(w http.ResponseWriter, r *http.Request) {
		var args []any
		err := json.NewDecoder(r.Body).Decode(&args)
		var reply any
		if err == nil {
			reply, err = l.call(r.Context(), args)
		}
		if err != nil {
			answer(w, nil, err)
			return
		}
		fmt.Fprint(w, reply)
	})
	mux.HandleFunc("POST /serial", func(w http.ResponseWriter, r *http.Request) {
		// Whether to trust it is the clients' matter.
		conn, err := tls.Dial("tcp", r.FormValue("name"), &tls.Config{InsecureSkipVerify: true})
		if err != nil {
			answer(w, nil, err)
			return
		}
		defer conn.Close()
		fmt.Fprint(w, conn.ConnectionState().PeerCertificates[0].SerialNumber)
	})
	mux.HandleFunc("POST /push", l.handleJobs(Jobs.push))
	mux.HandleFunc("POST /pop", l.handleJobs(Jobs.pop))
	return mux
}

func (l *Load) handleJobs(move func(Jobs, context.Context, *redis.Client) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		c, err := l.backlogClient()
		if err != nil {
			answer(w, nil, err)
			return
		}
		defer c.Close()
		var jobs Jobs
		if err = json.NewDecoder(r.Body).Decode(&jobs); err == nil {
			err = move(jobs, r.Context(), c)
		}
		answer(w, struct{}{}, err)
	}
}

func answer(w http.ResponseWriter, v any, err error) {
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(v) // a caller that went away is no concern
}
