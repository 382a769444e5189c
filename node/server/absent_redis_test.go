//go:build redis

package server

import "testing"

// TestRulesNameAllOfRedis allows and denies every command and category that the real Redis has.
func TestRulesNameAllOfRedis(t *testing.T) {
	real, ours := realRedis(t), dial(t, start(t, Options{}).redis)
	var names []string
	for _, command := range real.value("COMMAND LIST").Elems {
		names = append(names, command.Str)
	}
	for _, category := range real.value("ACL CAT").Elems {
		names = append(names, "@"+category.Str)
	}
	if len(names) < 300 {
		t.Fatalf("Redis lists only %q", names)
	}
	for _, name := range names {
		if reply := ours.value("ACL SETUSER joe reset +" + name + " -" + name); reply.IsError() {
			t.Errorf("%s: %s", name, reply.Str)
		}
	}
}
