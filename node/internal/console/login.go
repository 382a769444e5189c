package console

import (
	"crypto/rand"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"
)

const (
	maxLogins = 100            // beyond it the one that was unused for longest ends
	idleTime  = time.Hour      // after which an unused login ends
	loginTime = 12 * time.Hour // after which each login ends
)

// A login lasts as long as its connection, on which the user has authenticated. So CLIENT
// LIST shows it, and it ends with CLIENT KILL, ACL DELUSER and the node.
type login struct {
	user string
	conn net.Conn
	end  time.Time
	used time.Time // guarded by logins.mu
}

// logins are those of this node, by the values of their cookies.
type logins struct {
	mu sync.Mutex
	by map[string]*login
}

// add keeps a login, and returns the value of its cookie.
func (l *logins) add(in *login) (token string) {
	token = rand.Text()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expire()
	for len(l.by) >= maxLogins {
		oldest := ""
		for token, other := range l.by {
			if oldest == "" || other.used.Before(l.by[oldest].used) {
				oldest = token
			}
		}
		l.end(oldest)
	}
	if l.by == nil {
		l.by = map[string]*login{}
	}
	l.by[token] = in
	go func() {
		_, _ = io.Copy(io.Discard, in.conn) // until either side closes it
		l.mu.Lock()
		defer l.mu.Unlock()
		l.end(token)
	}()
	return token
}

// end needs the lock.
func (l *logins) end(token string) {
	if in := l.by[token]; in != nil {
		in.conn.Close()
		delete(l.by, token)
	}
}

// expire ends logins whose time is over. It needs the lock.
func (l *logins) expire() {
	now := time.Now()
	for token, in := range l.by {
		if now.After(in.end) || now.Sub(in.used) > idleTime {
			l.end(token)
		}
	}
}

// hello needs no permission, and works on a node that was removed. PING does neither.
var hello = []byte("*1\r\n$5\r\nHELLO\r\n")

// find returns the login of a cookie, nil for none. It sends HELLO, so that the server sees
// that the login is in use, and find that it has ended.
func (l *logins) find(token string) *login {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.expire()
	in := l.by[token]
	if in == nil {
		return nil
	}
	_ = in.conn.SetWriteDeadline(time.Now().Add(10 * time.Millisecond)) // CLIENT PAUSE keeps a session from reading
	if _, err := in.conn.Write(hello); errors.Is(err, io.ErrClosedPipe) {
		l.end(token)
		return nil
	}
	in.used = time.Now()
	return in
}

// setCookie has the browser keep a login's token, or drop it. The name has the node's, since
// browsers send a cookie to all ports of a host.
func (c *Console) setCookie(w http.ResponseWriter, r *http.Request, token string, age time.Duration) {
	http.SetCookie(w, &http.Cookie{
		Name: c.cookieName(), Value: token, Path: "/", MaxAge: int(age.Seconds()),
		HttpOnly: true, SameSite: http.SameSiteStrictMode, Secure: overHTTPS(r),
	})
}

// overHTTPS reports whether the browser uses HTTPS, also if a proxy has ended that.
func overHTTPS(r *http.Request) bool {
	return r.TLS != nil || strings.HasPrefix(r.Header.Get("Origin"), "https://")
}

func (c *Console) cookieName() string { return "trivet-" + c.opts.Name }

// loginOf returns the login that a request's cookie stands for, nil for none.
func (c *Console) loginOf(r *http.Request) *login {
	cookie, err := r.Cookie(c.cookieName())
	if err != nil {
		return nil
	}
	return c.logins.find(cookie.Value)
}

// login authenticates a user as any client does, with AUTH.
func (c *Console) login(w http.ResponseWriter, r *http.Request) {
	var as struct{ User, Password string }
	if !decode(w, r, &as) {
		return
	}
	cl := c.connect(w, r, "")
	if cl == nil || !cl.authenticate(w, r, as.User, as.Password) {
		return
	}
	cl.conn.release()
	now := time.Now()
	c.setCookie(w, r, c.logins.add(&login{user: cl.user, conn: cl.conn.Conn, end: now.Add(loginTime), used: now}), loginTime)
	c.opts.Log.Info("console: login", "user", cl.user, "from", r.RemoteAddr)
	answer(w, http.StatusOK, map[string]string{"user": cl.user})
}

func (c *Console) logout(w http.ResponseWriter, r *http.Request) {
	if in := c.loginOf(r); in != nil {
		in.conn.Close()
	}
	c.setCookie(w, r, "", -time.Second)
	answer(w, http.StatusOK, struct{}{})
}
