package transport

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
)

func (p *tap) saw(text string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return bytes.Contains(p.sent.Bytes(), []byte(text))
}

// Whoever records a connection between nodes that share a secret learns nothing of what they send.
func TestSecretEncrypts(t *testing.T) {
	for name, secrets := range map[string]*Secrets{"secret": knowing(ourSecret), "none": nil} {
		t.Run(name, func(t *testing.T) {
			s := listen(t, TCP{}, "127.0.0.1:0", Options{Secrets: secrets})
			s.Serve(echo)
			p := relay(t, s.Addr().String(), straight)
			c := listen(t, TCP{}, "127.0.0.1:0", Options{Secrets: secrets})
			called, streamed := "a job in a call", strings.Repeat("a job in the log", corkSize/7)
			if reply, err := c.Link(p.addr).Call(guarded(t), []byte(called)); err != nil || string(reply) != called {
				t.Fatalf("call: %q, %v", reply, err)
			}
			out, err := c.DialRaft(guarded(t), p.addr, "")
			if err != nil {
				t.Fatal(err)
			}
			in, err := s.Raft().Accept()
			if err != nil {
				t.Fatal(err)
			}
			defer in.Close()
			go func() {
				out.Write([]byte(streamed))
				out.Close()
			}()
			if got, _ := io.ReadAll(in); string(got) != streamed {
				t.Fatalf("the stream brought %.100q", got)
			}
			if clear := secrets == nil; p.saw(called) != clear || p.saw(streamed[:100]) != clear {
				t.Errorf("in clear text: the call %v, the stream %v", p.saw(called), p.saw(streamed[:100]))
			}
		})
	}
}

// An attacker between two nodes can neither turn encryption off, nor end the session at itself.
func TestOfferTamperedWith(t *testing.T) {
	anonymous, err := newAnonymousServer()
	if err != nil {
		t.Fatal(err)
	}
	const mark, flag = 2, 2 + len(offerMark)
	pass := func(in, out net.Conn, change func(offer []byte)) {
		offer := make([]byte, 2+nonceSize)
		io.ReadFull(in, offer)
		change(offer)
		out.Write(offer)
	}
	accept := func(in, out net.Conn) net.Conn {
		io.CopyN(in, out, 1)
		return tls.Server(in, anonymous)
	}
	for name, attack := range map[string]func(in, out net.Conn) (net.Conn, net.Conn){
		"no offer": func(in, out net.Conn) (net.Conn, net.Conn) {
			pass(in, out, func(offer []byte) { offer[mark]++ })
			return in, out
		},
		"no TLS on one side": func(in, out net.Conn) (net.Conn, net.Conn) {
			pass(in, out, func(offer []byte) { offer[flag] = 0 })
			return accept(in, out), out
		},
		"two sessions": func(in, out net.Conn) (net.Conn, net.Conn) {
			pass(in, out, func([]byte) {})
			return accept(in, out), anonymousClient(out)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := listen(t, TCP{}, "127.0.0.1:0", Options{Secrets: knowing(ourSecret)})
			s.Serve(strictly(t))
			p := relay(t, s.Addr().String(), attack)
			c := listen(t, TCP{}, "127.0.0.1:0", Options{Secrets: knowing(ourSecret)})
			if _, err := c.Link(p.addr).Call(guarded(t), []byte("x")); !errors.Is(err, errNotTaken) {
				t.Fatal(err)
			}
		})
	}
}

// A version without offers is admitted by its proof alone, and is told apart.
func TestDialerWithoutOffer(t *testing.T) {
	introduced := make(chan *Introduction, 1)
	s := listen(t, TCP{}, "127.0.0.1:0", Options{Secrets: knowing(ourSecret), Recognize: func(from *Introduction) error {
		introduced <- from
		return nil
	}})
	conn, err := net.Dial("tcp", s.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if err := proveByNonces(conn, s.Addr().String(), proofKeys([]Secret{ourSecret})[0], newNonce()); err != nil {
		t.Fatal(err)
	}
	conn.Write([]byte{KindCall, 0, 0})
	if err := readStatus(conn, helloAdmitted); err != nil || <-introduced != nil {
		t.Fatalf("not admitted as an older version: %v", err)
	}
}

// A dialer asks Recognize before it goes on with a version that knows no offers.
func TestAcceptorWithoutOffer(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	go func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			defer conn.Close()
			conn.Write([]byte{helloNoSecret, helloAdmitted})
		}
	}()
	for _, verdict := range []error{nil, errors.New("too old")} {
		c := listen(t, TCP{}, "127.0.0.1:0", Options{Unproved: true, Recognize: func(*Introduction) error { return verdict }})
		if _, err := c.Identify(guarded(t), ln.Addr().String(), ""); !errors.Is(err, verdict) {
			t.Errorf("got %v, want %v", err, verdict)
		}
	}
}

// Both ends learn who the other is, even if the dialer is refused. Identify tells nothing of the dialer.
func TestIntroductions(t *testing.T) {
	onFields(t, func(t *testing.T, server, client Network, addr, local string) {
		acceptor := Introduction{Node: "a-1", Cluster: "ours", Addr: addr, Process: "third"}
		dialer := Introduction{Node: "b-2"}
		var reached Introduction
		s := listen(t, server, addr, Options{
			Secrets: knowing(ourSecret), Introduce: func() Introduction { return acceptor },
			Recognize: func(from *Introduction) error {
				if *from == dialer {
					return errors.New("a copy")
				}
				return nil
			},
		})
		c := listen(t, client, local, Options{
			Secrets: knowing(ourSecret), Introduce: func() Introduction { return dialer }, Reached: func(i Introduction) { reached = i },
		})
		_, err := c.DialRaft(guarded(t), s.Addr().String(), "")
		if refused, ok := errors.AsType[*RefusedError](err); !ok || refused.Reason != "a copy" || reached != acceptor {
			t.Errorf("reached %+v: %v", reached, err)
		}
		if found, err := c.Identify(guarded(t), s.Addr().String(), acceptor.Node); err != nil || found != acceptor {
			t.Errorf("identified %+v: %v", found, err)
		}
	})
}

// A sender never waits for a peer that does not read, and all its frames arrive once that does.
func TestSessionFull(t *testing.T) {
	s := listen(t, TCP{}, "127.0.0.1:0", Options{Secrets: knowing(ourSecret)})
	c := listen(t, TCP{}, "127.0.0.1:0", Options{Secrets: knowing(ourSecret)})
	out, err := c.DialRaft(guarded(t), s.Addr().String(), "")
	if err != nil {
		t.Fatal(err)
	}
	in, err := s.Raft().Accept()
	if err != nil {
		t.Fatal(err)
	}
	from, to := newWire(out, &c.opts), newWire(in, &s.opts)
	defer from.close()
	body := bytes.Repeat([]byte("x"), maxPrompt-1)
	sent := uint64(0)
	for len(from.queue) < 10 {
		sent++
		if !from.send(&parcel{frame: frame{kind: frameCall, id: sent, body: body}}) {
			t.Fatal("the wire is closed")
		}
	}
	go from.write()
	next := uint64(1)
	to.read(func(f frame) bool {
		if f.id != next || !bytes.Equal(f.body, body) {
			return false
		}
		next++
		return next <= sent
	})
	if next <= sent {
		t.Errorf("frame %d of %d is missing or wrong", next, sent)
	}
}
