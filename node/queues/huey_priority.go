package queues

import (
	"encoding/binary"
	"net/url"
	"strings"
	"time"
)

// hueyKind returns the type of key that a queue's consumers read: "list", "zset" with priorities, or "none" if nothing tells.
// A consumer's scheduler drops its tasks if it finds the other type.
func hueyKind(c *client, q *Queue) (string, error) {
	kind, err := c.text("TYPE", q.Key)
	if kind != "none" {
		return kind, err
	}
	var known census
	if _, err := known.connections(c); failed(err) {
		return "", err
	}
	for _, conn := range known.clients.takers[url.QueryEscape(q.Key)] {
		if conn.db == q.DB && strings.Contains(conn.takesWith, "zpop") {
			return "zset", nil
		} else if conn.db == q.DB {
			kind = "list"
		}
	}
	return kind, nil
}

// hueyRunning reviews RunNow.
type hueyRunning struct{ *execution }

func (hueyRunning) admit(_ *client, batch []element) ([]element, error) { return batch, nil }

func (x hueyRunning) conclude(c *client, p *Plan) error {
	kind, err := hueyKind(c, &x.queue)
	switch x.queue.prioritized = kind == "zset"; {
	case kind != "none" || p.Count == 0:
	case x.request.Due:
		return errorf(ErrUnsupported, "trivet cannot tell whether %s has priorities: start a consumer or add a task first", printable(x.queue.Name))
	default:
		p.warn(hueyKindWarning)
	}
	return err
}

const hueyKindWarning = "If you use PriorityRedisHuey, start a consumer first. Otherwise this creates a plain list, and its scheduler then drops tasks."

// hueyMoving reviews the destination of a move.
type hueyMoving struct{ to *Queue }

func (hueyMoving) admit(_ *client, batch []element) ([]element, error) { return batch, nil }

func (m hueyMoving) conclude(c *client, p *Plan) error {
	kind, err := hueyKind(c, m.to)
	switch {
	case kind == "zset":
		return errorf(ErrUnsupported, "%s has priorities, so trivet cannot move tasks into it", printable(m.to.Name))
	case kind != "none" || p.Count == 0:
	case m.to.Delayed != nil && *m.to.Delayed > 0:
		return errorf(ErrUnsupported, "trivet cannot tell whether %s has priorities, and a wrong guess would lose its scheduled tasks: start a consumer or add a task first", printable(m.to.Name))
	default:
		p.warn(hueyKindWarning)
	}
	return err
}

// requeueHuey gives a task that is too large to decode the default priority.
func requeueHuey(q *Queue, e element) (push, string) {
	if !q.prioritized {
		return push{key: q.Key, command: "LPUSH"}, ""
	}
	var priority float64
	if f := hueyMessage(e.text); f != nil {
		priority, _ = decimal(string(asJSON(f[5])))
	}
	stamp := binary.BigEndian.AppendUint64(nil, uint64(time.Now().UnixMicro()))
	return push{key: q.Key, command: "ZADD", register: []string{formatScore(-priority), string(stamp)}}, ""
}
