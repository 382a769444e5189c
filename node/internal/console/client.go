package console

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/node/internal/web"
	"github.com/trivetdb/trivet/node/queues"
	"github.com/trivetdb/trivet/resp"
)

// answerTime is how long a command may take.
const answerTime = 30 * time.Second

const (
	maxReplies = 8 << 20  // bytes that the replies to a request may have; the page asks for parts of what is large
	maxHeld    = 32 << 20 // bytes that those to all requests may have at once
)

// replyLimits bound the memory that a reply takes, of which small values need more.
var replyLimits = resp.Limits{Bulk: maxReplies, Total: 2 * maxReplies}

// A source is what a client reads replies from. It counts them.
type source struct {
	net.Conn
	all  *atomic.Int64 // bytes that all sources hold
	held int64
}

// Read implements io.Reader.
func (s *source) Read(p []byte) (int, error) {
	n, err := s.Conn.Read(p)
	s.held += int64(n)
	switch all := s.all.Add(int64(n)); {
	case s.held > maxReplies:
		return n, errTooBig
	case all > maxHeld:
		return n, errBusy
	}
	return n, err
}

// release is called when what was read is not kept any more.
func (s *source) release() {
	s.all.Add(-s.held)
	s.held = 0
}

// A client is a connection to the node's server that lasts for one HTTP request, so that
// requests neither wait for one another nor share a database or a transaction.
type client struct {
	conn *source
	dial func(user string) net.Conn
	in   *resp.Reader
	user string
	from string
	log  *slog.Logger
	// keeps says that all replies are kept until the request is answered, and not only the last.
	keeps bool
	// dismissed is the reply with which a node that was removed or has diverged ended the connection.
	dismissed error

	selection queues.Selection

	last  auditLine // not logged yet
	times int       // of such commands
}

// handle returns a handler for requests of users: those who have logged in, or send a user and
// a password by HTTP basic authentication, and everybody while the default user needs no
// password. Others get 401.
func (c *Console) handle(h func(w http.ResponseWriter, r *http.Request, cl *client)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		user := ""
		if in := c.loginOf(r); in != nil {
			user = in.user
		}
		cl := c.connect(w, r, user)
		if cl == nil {
			return
		}
		defer cl.close()
		defer cl.endAudit()
		name, password, given := web.BasicAuth(r)
		switch {
		case user != "":
		case given && !cl.authenticate(w, r, name, password):
			return
		case !given && !cl.admitted(w, r, "PING"): // which tells whether a password is needed
			return
		}
		if expected := r.Header.Get(userHeader); expected != "" && expected != hex.EncodeToString([]byte(cl.user)) {
			fail(w, http.StatusUnauthorized, "your session has ended")
			return
		}
		h(w, r, cl)
	}
}

// userHeader has the user that the page shows, in hexadecimal. Without it, a page whose login has ended could go on as
// the default user, or as one who has logged in at another tab.
const userHeader = "Trivet-User"

// connect opens a connection for a request. If it cannot, it answers the request and returns
// nil.
func (c *Console) connect(w http.ResponseWriter, r *http.Request, user string) *client {
	if c.exposed(r) {
		fail(w, http.StatusForbidden, "this node requires TLS, so use https")
		return nil
	}
	dial := func(user string) net.Conn { return c.opts.Connect(visitor(r, user)) }
	conn := dial(user)
	if conn == nil {
		fail(w, http.StatusServiceUnavailable, "the node is starting: checking its log and loading its data")
		return nil
	}
	from := &source{Conn: conn, all: &c.held}
	return &client{
		conn: from, dial: dial, in: resp.NewReader(from, replyLimits), user: cmp.Or(user, acl.Default), from: r.RemoteAddr, log: c.opts.Log,
	}
}

// authenticate logs the client in. If the server refuses that, it answers the request, closes
// the connection and returns false.
func (cl *client) authenticate(w http.ResponseWriter, r *http.Request, user, password string) bool {
	cl.user = cmp.Or(user, acl.Default)
	return cl.admitted(w, r, "AUTH", cl.user, password)
}

func (cl *client) admitted(w http.ResponseWriter, r *http.Request, args ...string) bool {
	v, err := cl.run(r.Context(), args...)
	switch {
	case err != nil:
		fail(w, http.StatusServiceUnavailable, err.Error())
	case v.IsError() && isOutage(v.Str):
		fail(w, http.StatusServiceUnavailable, v.Str)
	case v.IsError() && !strings.HasPrefix(v.Str, "NOPERM "): // logged in, and may not even PING
		fail(w, http.StatusUnauthorized, v.Str)
	default:
		return true
	}
	cl.close()
	return false
}

const masterDown = "MASTERDOWN "

// isOutage reports whether an error reply says that the node cannot serve clients now.
func isOutage(reply string) bool {
	return strings.HasPrefix(reply, "LOADING ") || strings.HasPrefix(reply, masterDown)
}

// selectDB selects a database. If it cannot, it answers the request and returns false.
func (cl *client) selectDB(w http.ResponseWriter, r *http.Request, db int) bool {
	if db == 0 {
		return true
	}
	v, err := cl.run(r.Context(), "SELECT", strconv.Itoa(db))
	switch {
	case err != nil:
		fail(w, http.StatusServiceUnavailable, err.Error())
	case v.IsError():
		fail(w, http.StatusBadRequest, v.Str)
	default:
		return true
	}
	return false
}

func (cl *client) close() {
	cl.conn.Close()
	cl.conn.release()
}

// run runs a command and returns its reply, which may be an error of the server. What SELECT
// sets lasts until the request is answered.
func (cl *client) run(ctx context.Context, args ...string) (resp.Value, error) {
	replies, err := cl.runAll(ctx, [][]string{args})
	if err != nil {
		return resp.Value{}, err
	}
	return replies[0], nil
}

// runAll is run for a pipeline. After an error the connection is of no use.
func (cl *client) runAll(ctx context.Context, commands [][]string) ([]resp.Value, error) {
	if cl.dismissed != nil {
		return nil, cl.dismissed
	}
	if !cl.keeps {
		cl.conn.release()
	}
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	conn := cl.conn
	defer context.AfterFunc(ctx, func() { conn.Close() })()

	replies, words := make([]resp.Value, len(commands)), make([][][]byte, len(commands))
	var request []byte
	for i, args := range commands {
		words[i] = bytesOf(args)
		if replies[i] = unavailable(words[i]); !replies[i].IsError() {
			request = resp.Strs(args...).Append(request, resp.RESP2)
		}
	}
	if len(request) > 0 {
		// The connection has no buffer, and the server may reply before it has read everything.
		go func() { _, _ = conn.Write(request) }()
	}
	for i, args := range commands {
		if replies[i].IsError() {
			continue
		}
		var err error
		if replies[i], err = cl.read(ctx); err != nil {
			err = fmt.Errorf("%s: %w", args[0], err)
		}
		if cl.audit(find(words[i]), words[i], replies[i], err); err != nil {
			return nil, err
		}
		if replies[i].IsError() && strings.HasPrefix(replies[i].Str, masterDown) {
			cl.dismissed = errors.New(replies[i].Str)
			return nil, cl.dismissed
		}
	}
	return replies, nil
}

func bytesOf(args []string) (words [][]byte) {
	for _, arg := range args {
		words = append(words, []byte(arg))
	}
	return words
}

// unavailable returns the error reply for a command that cannot be sent over HTTP, or nil.
func unavailable(words [][]byte) resp.Value {
	const subscribes = spec.PubSub | spec.Subscriber
	switch row := find(words); {
	case len(words) == 0:
		return spec.ErrorID("http-empty").Reply()
	case row != nil && (fsm.Lookup(row.Name).Waits(words) || row.Flags&subscribes == subscribes || row.Name == "MONITOR"):
		return spec.ErrorID("http-blocking").Reply()
	}
	return resp.Nil
}

var (
	errClosed = errors.New("the node has closed the connection; a write may or may not have been applied")
	errTooBig = errors.New("the replies are longer than 8 MB; ask for a part of them")
	errBusy   = errors.New("other requests have too many large replies at once; try again soon")
	errSlow   = fmt.Errorf("no answer within %v; a write may still be applied", answerTime)
)

// read reads the next reply.
func (cl *client) read(ctx context.Context) (resp.Value, error) {
	v, err := cl.in.ReadValue()
	var broken resp.ProtocolError
	switch {
	case err == nil:
		return v, nil
	case errors.Is(err, errTooBig), errors.Is(err, errBusy):
		return v, err
	case errors.As(err, &broken):
		return v, errTooBig
	case ctx.Err() != nil:
		return v, errSlow
	}
	return v, errClosed
}
