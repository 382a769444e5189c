package wide

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/trivetdb/trivet/test/bench/load"
	"github.com/trivetdb/trivet/test/bench/peer"
)

// Commands are written as text. A semicolon ends a command, and a blank an argument. # stands for a number below keys, which
// differs from request to request. $N stands for N random letters, and @NAME for an entry of scripts.

const keys = 1000

// each repeats text for the numbers below n.
func each(n int, text string) string {
	var b strings.Builder
	for i := range n {
		b.WriteString(" " + strings.ReplaceAll(text, "#", strconv.Itoa(i)))
	}
	return b.String()
}

// encode returns commands in the Redis protocol, and how many they are.
func encode(text string) (wire []byte, commands int) {
	for command := range strings.SplitSeq(text, ";") {
		words := strings.Fields(command)
		if len(words) == 0 {
			continue
		}
		commands++
		wire = fmt.Appendf(wire, "*%d\r\n", len(words))
		for _, word := range words {
			arg := expand(word)
			wire = fmt.Appendf(wire, "$%d\r\n%s\r\n", len(arg), arg)
		}
	}
	return wire, commands
}

func expand(word string) string {
	if source, ok := scripts[strings.TrimPrefix(word, "@")]; ok && word[0] == '@' {
		return source
	}
	if name, ok := strings.CutPrefix(word, "@sha-"); ok {
		return digest(scripts[name])
	}
	size, err := strconv.Atoi(strings.TrimPrefix(word, "$"))
	if word[0] != '$' || err != nil {
		return word
	}
	letters := make([]byte, size)
	for i := range letters {
		letters[i] = 'a' + rand.N[byte](26)
	}
	return string(letters)
}

// send runs commands once, and fails if a reply is an error.
func send(ctx context.Context, s *peer.Server, text string) error {
	c, err := s.Dial(ctx, s.Lead)
	if err != nil {
		return err
	}
	defer c.Close()
	wire, commands := encode(text)
	go c.Write(wire) // if it fails, so does the reading
	return skip(c, commands)
}

func skip(c *load.Conn, replies int) error {
	for range replies {
		if err := c.Skip(); err != nil {
			return err
		}
	}
	return nil
}

// A crowd is clients that each repeat a pipeline of requests. A request is one or more commands.
type crowd struct{ clients, pipeline int }

var (
	pipelined = crowd{8, 16} // shows what a command costs
	single    = crowd{32, 1} // shows what a request costs, and suits large ones
)

// row returns an operation that is the same on both servers.
func (c crowd) row(name, setup, request string) Operation {
	return Operation{Name: name, setup: setup, load: c.sends(request)}
}

// maxPrepared bounds the bytes of requests that are encoded in advance, and then used in turn.
const maxPrepared = 4 << 20

// prepare returns different pipelines, and how many replies each gets.
func (c crowd) prepare(request string) (pipelines [][]byte, replies int) {
	for size := 0; size < maxPrepared && len(pipelines)*c.pipeline < keys; {
		var pipeline bytes.Buffer
		for i := range c.pipeline {
			number := (len(pipelines)*c.pipeline + i) * 7919 % keys
			wire, commands := encode(strings.ReplaceAll(request, "#", strconv.Itoa(number)))
			pipeline.Write(wire)
			replies = commands * c.pipeline
		}
		pipelines = append(pipelines, pipeline.Bytes())
		size += pipeline.Len()
	}
	return pipelines, replies
}

func (c crowd) sends(request string) workload {
	return func(ctx context.Context, _ peer.Machine, s *peer.Server, d time.Duration) (int, error) {
		pipelines, replies := c.prepare(request)
		var turn atomic.Int64
		done, err := repeat(c.clients, d, func() (step func() error, err error) {
			conn, err := s.Dial(ctx, s.Lead)
			return func() error {
				if _, err := conn.Write(pipelines[int(turn.Add(1))%len(pipelines)]); err != nil {
					return err
				}
				return skip(conn, replies)
			}, err
		})
		return done * c.pipeline, err
	}
}

// repeat has some clients repeat their steps for d, and returns how many steps they have made.
func repeat(clients int, d time.Duration, newClient func() (step func() error, err error)) (int, error) {
	var group errgroup.Group
	var done atomic.Int64
	end := time.Now().Add(d)
	for range clients {
		group.Go(func() error {
			step, err := newClient()
			for first := true; err == nil && (first || time.Now().Before(end)); first = false {
				err = step()
				done.Add(1)
			}
			return err
		})
	}
	err := group.Wait()
	return int(done.Load()), err
}
