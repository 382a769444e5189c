package operator

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/trivetdb/trivet/node/internal/backend"
	"github.com/trivetdb/trivet/resp"
)

// SentinelPortCommands returns the functions that replace those of the same name on the Sentinel port.
func SentinelPortCommands() code {
	return code{"INFO": sentinelInfo, "ROLE": sentinelRole}
}

func sentinelRole(s *Session, _ [][]byte) resp.Value {
	groups := resp.List()
	if name, ok := s.watched(); ok {
		groups = resp.Strs(name)
	}
	return resp.List(resp.Str("sentinel"), groups)
}

// sentinelInfo may be asked without a login, so it says nothing about the data, the clients or the machine.
func sentinelInfo(s *Session, args [][]byte) resp.Value {
	wanted := func(section string) bool {
		return len(args) == 1 || slices.ContainsFunc(args[1:], func(arg []byte) bool {
			return resp.Is(arg, section) || resp.Is(arg, "DEFAULT") || resp.Is(arg, "ALL") || resp.Is(arg, "EVERYTHING")
		})
	}
	var sections []string
	if wanted("SERVER") {
		sections = append(sections, s.serverSection())
	}
	if wanted("SENTINEL") {
		sections = append(sections, s.sentinelSection())
	}
	return resp.Text(strings.Join(sections, "\r\n"))
}

func (s *Session) serverSection() string {
	return fmt.Sprintf("# Server\r\nredis_version:%s\r\nredis_mode:sentinel\r\nrun_id:%s\r\ntcp_port:%s\r\nuptime_in_seconds:%d\r\n",
		s.RedisVersion, s.RunID, backend.PortOf(s.client.Addr), int64(time.Since(s.Counts.Started).Seconds()))
}

func (s *Session) sentinelSection() string {
	const head = "# Sentinel\r\nsentinel_masters:%d\r\nsentinel_tilt:0\r\nsentinel_running_scripts:0\r\nsentinel_scripts_queue_length:0\r\n"
	name, ok := s.watched()
	if !ok {
		return fmt.Sprintf(head, 0)
	}
	status := "ok"
	leader, ok := s.leading()
	if !ok {
		status = "odown"
		leader = s.seen(s.Backend.Status().Member)
	}
	nodes := s.Backend.Size()
	return fmt.Sprintf(head+"master0:name=%s,status=%s,address=%s,slaves=%d,sentinels=%d\r\n", 1, name, status, leader.Redis, max(0, nodes-1), nodes)
}
