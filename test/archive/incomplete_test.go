//go:build servers

package archive

import "testing"

func TestListOfIDsNeedsItsData(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	const id = "3f2b8c1e-7a4d-4e0b-9c55-0d6a1b2c3d4e"
	s.do("RPUSH a:todo 1 2", "HSET a:job:1 f x", "HSET a:job:2 f x", "RPUSH b:todo x y", "HSET b:bodies x 1 y 2",
		"RPUSH c:todo k l "+id, "SET c:"+id+":data x", "RPUSH numbers 1 2 3 4 5")
	file := s.backup()
	s.do("DEL a:todo b:todo c:todo")
	for _, list := range []string{"a:todo", "b:todo", "c:todo"} { // their data are still there
		s.trivet(0, "waiting added", "restore", file, "--queue", list, "--yes")
	}
	s.do("FLUSHALL")
	for _, list := range []string{"a:todo", "b:todo", "c:todo"} {
		pattern := s.trivet(1, `only the IDs of its jobs.*?--match "(.*?)"`, "restore", file, "--queue", list, "--yes")[1]
		s.do("EXISTS " + list + " => 0")
		s.trivet(0, "added", "restore", file, "--match", pattern, "--yes")
	}
	s.do("EXISTS a:todo a:job:1 a:job:2 b:todo b:bodies c:todo c:"+id+":data => 7", "FLUSHALL")
	s.trivet(0, "5 waiting added", "restore", file, "--queue", "numbers", "--yes") // only two look like IDs
	s.trivet(0, "2 added", "restore", file, "--match", "a:todo", "--yes")
}

func TestEqualJobsAreConflicts(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	s.do("RPUSH pings ping ping ping ping ping")
	restore := []string{"restore", s.backup(), "--queue", "pings", "--yes"}
	s.do("DEL pings", "RPUSH pings ping ping")
	s.trivet(1, "3 waiting added; 2 in conflict", restore...)
	s.trivet(1, "3 there already; 2 in conflict", restore...)
	s.do("LLEN pings => 5", "DEL pings")
	s.trivet(0, "2 waiting added; 3 gone since", restore...)
	s.trivet(0, "nothing to add", restore...)
	s.do("LLEN pings => 2")
}
