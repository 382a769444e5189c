package fsm

import (
	"fmt"

	"github.com/trivetdb/trivet/fsm/cost"
	"github.com/trivetdb/trivet/fsm/internal/keyspace"
	"github.com/trivetdb/trivet/fsm/num"
	"github.com/trivetdb/trivet/resp"
)

// crowded is a large state with much else, too.
func crowded() *State {
	const n = 4000
	st := NewStateAt(NewestLevel)
	tx := txOn(st, cost.Unlimited())
	fill := func(words ...string) { Lookup(words[0]).Run(tx, bulks(words...)) }
	fill("XGROUP|CREATE", "CREATE", "stream", "g", "0", "MKSTREAM")
	fill("XGROUP|CREATE", "CREATE", "stream", "new", "0")
	var nested []resp.Value
	for i := range n {
		s := fmt.Sprintf("member:%d", i)
		fill("RPUSH", "list", s)
		fill("SADD", "set", s)
		fill("HSET", "hash", s, s)
		fill("ZADD", "zset", num.Format(int64(i)), s)
		fill("QUEUE|ADD", "ADD", "jobs", s)
		fill("XADD", "stream", num.Format(int64(i+1)), s, s)
		fill("XGROUP|CREATE", "CREATE", "groups", s, "0", "MKSTREAM")
		tx.Put([]byte(s), &keyspace.Object{Str: s})
		nested = append(nested, resp.Str(s))
	}
	fill("XREADGROUP", "GROUP", "g", "c", "STREAMS", "stream", ">")
	fill("QUEUE|TAKE", "TAKE", "1", "jobs", "LEASE", "9", "COUNT", "4000")
	tx.Put([]byte("classic"), &keyspace.Object{Kind: keyspace.Classic, Box: keyspace.Boxed(resp.List(nested...))})
	fill("LOAD|BEGIN", "a", "force")
	fill("LARGE|BEGIN", "1", "100000")
	for i := range 100 {
		users, _ := st.store.Users.Edit(fmt.Sprint("user", i), []string{"on"}, nil)
		st.store.Users = users
	}
	users, _ := st.store.Users.Edit("user", nil, nil)
	st.store.Users = users
	st.store.Measure()
	return st
}
