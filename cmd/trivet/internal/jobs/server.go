package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/node/queues"
)

// A server is the one that a session would change, as its INFO describes it. It is empty if the
// user may not run INFO.
type server struct {
	addr string
	info map[string]string
}

func (s server) isRedis() bool {
	return s.info["redis_version"] != "" && s.info["trivet_version"] == ""
}

func (s server) String() string {
	switch {
	case s.info["trivet_version"] != "":
		return s.addr + " is trivet " + s.info["trivet_version"]
	case s.isRedis():
		return s.addr + " is Redis " + s.info["redis_version"]
	}
	return s.addr + " does not say what it is"
}

// probeScript returns 1 on a read-only server: go-redis drops a connection after that error.
// Renaming a key to itself is a write that changes nothing.
const probeScript = `
if not redis.acl_check_cmd then
  return redis.error_reply('ERR job actions need Redis 7 or later')
end
local reply = redis.pcall('RENAMENX', KEYS[1], KEYS[1])
return type(reply) == 'table' and string.find(reply.err or '', 'READONLY', 1, true) and 1 or 0`

// probe runs probeScript in a queue's database, which may be the only one that the user has.
func (s *Session) probe(ctx context.Context, q *queues.Queue) (readOnly any, _ error) {
	do := s.Conn().Do
	if q.DB != 0 {
		if _, err := do(ctx, "SELECT", q.DB); err != nil {
			return nil, err
		}
		defer do(ctx, "SELECT", 0) // it cannot fail, since it is put off
	}
	return do(ctx, "EVAL", probeScript, 1, cmp.Or(q.Key, "queues"))
}

// inspect returns the server that would run a request, and an objection unless it can do so safely.
func (s *Session) inspect(ctx context.Context, q, to *queues.Queue) (_ server, objection, _ error) {
	readOnly, refusal := s.probe(ctx, q) // this also finds the leader
	if refusal != nil && !errors.As(refusal, new(redis.Error)) {
		return server{}, nil, refusal
	}
	v, err := s.do(ctx, "INFO")
	if err != nil && !errors.As(err, new(redis.Error)) {
		return server{}, nil, err
	}
	text, _ := v.(string)
	found := server{s.addr, admin.InfoFields(text)}
	return found, found.objection(readOnly == int64(1), refusal, q, to), nil
}

func (s server) objection(readOnly bool, refusal error, q, to *queues.Queue) error {
	switch {
	case readOnly && s.info["link_primary"] != "":
		return fmt.Errorf("%s is a standby of %s, and takes no writes: run the command with the primary's --addr", s.addr, s.info["link_primary"])
	case s.isRedis() && s.info["role"] == "slave": // a writable one would only change its own copy
		return fmt.Errorf("%s is a replica of %s:%s: run the command with the primary's --addr", s.addr, s.info["master_host"], s.info["master_port"])
	case readOnly:
		return fmt.Errorf("%s is read-only: run the command with the primary's --addr", s.addr)
	case s.isRedis() && s.info["cluster_enabled"] == "1" && !inOneSlot(q, to):
		return fmt.Errorf("%s is one shard of a Redis Cluster, and the keys of this action may be on several: use the library's own tools", s.addr)
	case refusal != nil:
		return fmt.Errorf("%s cannot run job actions: %w", s.addr, refusal)
	}
	return nil
}

// inOneSlot reports whether Redis Cluster keeps all keys of an action together.
func inOneSlot(q, to *queues.Queue) bool {
	switch {
	case q.Library == "sidekiq" || q.Library == "rq": // some of their keys are not named after the queue
		return false
	case to == nil:
		return hashTag(q.Key) != "" || q.Library == "list" || q.Library == "stream"
	}
	return hashTag(q.Key) != "" && hashTag(q.Key) == hashTag(to.Key)
}

func hashTag(key string) string {
	_, rest, _ := strings.Cut(key, "{")
	if tag, _, closed := strings.Cut(rest, "}"); closed {
		return tag
	}
	return ""
}
