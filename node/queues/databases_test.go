package queues_test

import (
	"context"
	"fmt"
	"strings"

	"github.com/trivetdb/trivet/node/queues"
)

// teams puts queues into four databases, and returns a connection of a user who has two of them.
func (s server) teams(rules string) server {
	for db, name := range map[int]string{0: "secret0", 2: "own2", 3: "secret3", 9: "own9"} {
		s.run(fmt.Sprint("SELECT ", db), "RPUSH "+name+" a", "LPUSH huey.redis."+name+" a", "SADD queues "+name, "SELECT 0")
	}
	s.run("ACL SETUSER confined reset on >secret ~* db=2,9 " + rules)
	team := connect(s.T, s.nodes, "confined")
	team.conn = new(queues.Selection).Guard(team.conn)
	return team
}

var ownQueues = []string{"huey own2", "huey own9", "list own2", "list own9", "sidekiq own2", "sidekiq own9"}

func testConfinedUsers(s server) {
	team := s.teams("+@all -@dangerous")
	s.run("ACL LOG RESET")
	for range 2 {
		names, _ := team.list()
		s.same(names, ownQueues)
	}
	s.equal(strings.Contains(s.run("ACL LOG"), "reason:database"), false)
	for _, options := range []string{"DB 3", "DB 3 NAME secret3", "NAME secret0", "DB 2 LIKE secret", "FIND secret3", "SEARCH secret", "COUNT 1"} {
		s.equal(strings.Contains(team.run("QUEUE LIST "+options), "secret"), false)
	}
	_, err := new(queues.Finder).Lookup(s.Context(), team.conn.Do, 0, "", "own9")
	s.fails(err, nil, "NOPERM No permissions to access database 0; did you mean own9")
	_, err = new(queues.Finder).Lookup(s.Context(), team.conn.Do, 3, "", "secret3")
	s.fails(err, nil, "NOPERM No permissions to access database 3")
	s.check(new(queues.Finder).CheckDatabase(s.Context(), team.conn.Do, 2, "secret3"))
	s.fails(new(queues.Finder).CheckDatabase(s.Context(), team.conn.Do, 2, "own9"), queues.ErrNotFound, "database 9 has")
	names, _ := s.list()
	s.equal(len(names), 2*len(ownQueues))
}

// testConfinedScan finds queues as on Valkey, which has no QUEUE LIST. The second scan starts where the first has
// left the connection.
func testConfinedScan(s server) {
	for _, rules := range []string{"+@all -queue|list", "+@all -queue|list -info"} {
		team := s.teams(rules)
		for range 2 {
			names, _ := team.list()
			s.same(names, ownQueues)
		}
	}
}

// testUnusedDatabases wants a scan to select only databases that have keys.
func testUnusedDatabases(s server) {
	s.run("SELECT 15", "RPUSH last a", "SELECT 0", "ACL SETUSER scans reset on >secret ~* +@all -queue|list")
	user := connect(s.T, s.nodes, "scans")
	do, selected := user.conn.Do, map[any]bool{}
	user.conn.Do = func(ctx context.Context, args ...any) (any, error) {
		if args[0] == "SELECT" {
			selected[args[1]] = true
		}
		return do(ctx, args...)
	}
	names, _ := user.list()
	s.same(names, []string{"list last"})
	s.equal(fmt.Sprint(selected), "map[0:true 15:true]")
}
