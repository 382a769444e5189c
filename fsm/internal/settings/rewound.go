package settings

import "github.com/trivetdb/trivet/fsm/num"

// Rewound returns settings that record no time after now, in milliseconds since 1970.
func Rewound(s *Settings, now int64) *Settings {
	if s.Int(Archived, 0) > now/1000 {
		s = With(s, [][]byte{[]byte(Archived), []byte(num.Format(now / 1000))})
	}
	var hosts [][]byte
	for host, seen := range s.workers {
		if seen > now {
			hosts = append(hosts, []byte(host))
		}
	}
	if hosts == nil {
		return s
	}
	return WithWorkers(s, hosts, now) // which sorts them
}
