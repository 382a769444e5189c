//go:build libraries

package libraries

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
)

// A jobTemplate is what a library has stored for one job. Copies of it with other IDs fill a backlog
// many times faster than the library could, and give both servers the same bytes.
type jobTemplate struct {
	id       string
	shared   [][]string // commands that write what does not belong to the job, such as the queue's settings
	own      [][]string // commands that write the job's own keys
	elements [][]string // commands that add the job to a shared key: a name, the key and one element
}

// readTemplate reads all data of a server that has one job. Of streams it takes only the backlog's
// own key: the others hold events, which the library keeps short.
func readTemplate(t *testing.T, c *redis.Client, id, backlogKey string) *jobTemplate {
	ctx, template := t.Context(), &jobTemplate{id: id}
	hasID := func(s string) bool { return strings.Contains(s, id) }
	for _, key := range c.Keys(ctx, "*").Val() {
		command, elements := readKey(ctx, c, key)
		switch {
		case command == "XADD" && key != backlogKey:
		case hasID(key):
			template.own = append(template.own, append([]string{command, key}, slices.Concat(elements...)...))
			if ttl := c.PTTL(ctx, key).Val(); ttl > 0 {
				template.own = append(template.own, []string{"PEXPIRE", key, strconv.FormatInt(ttl.Milliseconds(), 10)})
			}
		default:
			for _, element := range elements {
				add := append([]string{command, key}, element...)
				if command != "SET" && slices.ContainsFunc(element, hasID) {
					template.elements = append(template.elements, add)
				} else if c.PTTL(ctx, key).Val() < 0 { // not a lock of the driver
					template.shared = append(template.shared, add)
				}
			}
		}
	}
	if !slices.ContainsFunc(template.elements, func(add []string) bool { return add[1] == backlogKey }) {
		t.Fatalf("job %q is not in %s; the server has %q", id, backlogKey, c.Keys(ctx, "*").Val())
	}
	return template
}

// readKey returns the command that writes a key, and its arguments for each element.
func readKey(ctx context.Context, c *redis.Client, key string) (command string, elements [][]string) {
	switch c.Type(ctx, key).Val() {
	case "list":
		return "RPUSH", slices.Collect(slices.Chunk(c.LRange(ctx, key, 0, -1).Val(), 1))
	case "set":
		return "SADD", slices.Collect(slices.Chunk(c.SMembers(ctx, key).Val(), 1))
	case "hash":
		for field, value := range c.HGetAll(ctx, key).Val() {
			elements = append(elements, []string{field, value})
		}
		return "HSET", elements
	case "zset":
		for _, z := range c.ZRangeWithScores(ctx, key, 0, -1).Val() {
			elements = append(elements, []string{strconv.FormatFloat(z.Score, 'f', -1, 64), z.Member.(string)})
		}
		return "ZADD", elements
	case "stream":
		for _, entry := range c.XRange(ctx, key, "-", "+").Val() {
			element := []string{"*"}
			for field, value := range entry.Values {
				element = append(element, field, value.(string))
			}
			elements = append(elements, element)
		}
		return "XADD", elements
	}
	return "SET", [][]string{{c.Get(ctx, key).Val()}}
}

// clone stores so many copies of the job, numbered from first.
func (j *jobTemplate) clone(ctx context.Context, c *redis.Client, first, jobs int) error {
	const batch = 1000
	pipe := c.Pipeline()
	for _, command := range j.shared {
		pipe.Do(ctx, j.appendWithID(nil, command, j.id)...)
	}
	for end := first + jobs; first < end; first += batch {
		ids := make([]string, min(batch, end-first))
		for i := range ids {
			ids[i] = j.cloneID(first + i)
			for _, command := range j.own {
				pipe.Do(ctx, j.appendWithID(nil, command, ids[i])...)
			}
		}
		for _, add := range j.elements {
			perCommand := batch
			if add[0] == "XADD" {
				perCommand = 1
			}
			n := first
			for ids := range slices.Chunk(ids, perCommand) {
				args := []any{add[0], add[1]}
				for _, id := range ids {
					if args = j.appendWithID(args, add[2:], id); add[0] == "ZADD" {
						args[len(args)-2] = cloneScore(add[2], n)
					}
					n++
				}
				pipe.Do(ctx, args...)
			}
		}
		if _, err := pipe.Exec(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (j *jobTemplate) appendWithID(args []any, words []string, id string) []any {
	for _, word := range words {
		args = append(args, strings.ReplaceAll(word, j.id, id))
	}
	return args
}

// cloneID returns the ID of the nth copy. It is as long as the original, since binary formats store
// lengths. The copies of a decimal ID count up, and those of a hexadecimal one look random.
func (j *jobTemplate) cloneID(n int) string {
	if number, err := strconv.Atoi(j.id); err == nil {
		return strconv.Itoa(2*number + n)
	}
	sum := sha256.Sum256([]byte(strconv.Itoa(n)))
	id := []byte(hex.EncodeToString(sum[:])[:len(j.id)])
	for i := range id {
		if j.id[i] == '-' {
			id[i] = '-'
		}
	}
	return string(id)
}

// cloneScore returns the score of the nth copy. A score with a fraction is an exact time, which
// differs from job to job; Sidekiq relies on that. The copies are a little older than the original.
func cloneScore(score string, n int) any {
	if !strings.Contains(score, ".") {
		return score
	}
	seconds, _ := strconv.ParseFloat(score, 64)
	return seconds - 100 + float64(n)/1e5
}
