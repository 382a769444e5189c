package move

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm"
)

// contents are what a cluster holds, as far as the user may see it.
type contents struct {
	keys      int64
	leased    int64 // lists that use leases; they count as keys for the nodes, even if they are empty
	jobs      int64 // that are leased or delayed, and so in no key
	libraries []string
}

func (c contents) any() bool { return c.keys > 0 || c.leased > 0 }

func (c contents) String() string {
	text := count(c.keys, "key")
	if c.leased > 0 {
		text += " and " + count(c.jobs, "leased or delayed job")
	}
	return text
}

func (s *Side) contents(ctx context.Context) (contents, error) {
	c := contents{keys: max(s.keys, 0)}
	for db := range fsm.Databases {
		if err := c.addLeases(ctx, s, db); isReply(err) {
			break // the user may not look, or a full sync is being loaded
		} else if err != nil {
			return c, s.fail("QUEUE", err)
		}
	}
	libraries, _ := s.libraries(ctx) // likewise
	c.libraries = slices.Sorted(maps.Keys(libraries))
	return c, nil
}

func (c *contents) addLeases(ctx context.Context, s *Side, db int) error {
	client := s.open(db)
	defer client.Close()
	for cursor := "0"; ; {
		page, err := client.Do(ctx, "QUEUE", "SCAN", cursor, "COUNT", pageSize).Slice()
		if err != nil || len(page) != 2 {
			return err
		}
		lists, _ := page[1].([]any)
		for _, list := range lists {
			info, err := client.Do(ctx, "QUEUE", "INFO", list).Result()
			if err != nil {
				return err
			}
			taken, _ := field(info, "taken").(int64)
			delayed, _ := field(info, "delayed").(int64)
			c.leased, c.jobs = c.leased+1, c.jobs+taken+delayed
		}
		if cursor = fmt.Sprint(page[0]); cursor == "0" {
			return nil
		}
	}
}

// libraries returns the code of the function libraries, by name.
func (s *Side) libraries(ctx context.Context) (map[string]any, error) {
	all, err := s.client.Do(ctx, "FUNCTION", "LIST", "WITHCODE").Slice()
	if err != nil && !isUnknown(err) { // Redis 6.2 has none
		return nil, s.fail("FUNCTION LIST", err)
	}
	code := map[string]any{}
	for _, library := range all {
		code[fmt.Sprint(field(library, "library_name"))] = field(library, "library_code")
	}
	return code, nil
}

// quoteAll lists names that come from a server.
func quoteAll(names []string) string {
	var quoted []string
	for _, name := range names {
		quoted = append(quoted, strconv.Quote(name))
	}
	return strings.Join(quoted, ", ")
}
