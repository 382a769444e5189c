package peer

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"

	"github.com/trivetdb/trivet/test/bench/load"
)

// Kvrocks is a single node of the given binary. It needs a memory limit.
func Kvrocks(binary string) Kind {
	return Kind{"kvrocks", "one node, fsync before each acknowledgement", func(ctx context.Context, m Machine, s *Server) (err error) {
		if s.Addrs, err = freeAddresses(1); err != nil {
			return err
		}
		host, port, err := net.SplitHostPort(s.Addrs[0])
		if err != nil {
			return err
		}
		// The default block cache is 4 GiB, whatever the memory limit.
		config := fmt.Sprintf("bind %s\nport %s\ndir .\nlog-dir stdout\nrocksdb.write_options.sync yes\nrocksdb.block_cache_size %d\n", host, port, m.Memory/4>>20)
		path := filepath.Join(s.dir, "kvrocks.conf")
		if err := os.WriteFile(path, []byte(config), 0o600); err != nil {
			return err
		}
		if _, err := s.add("kvrocks", binary, func(*Process) []string { return []string{"-c", path} }); err != nil {
			return err
		}
		return s.until(ctx, func(ctx context.Context) error {
			c, err := load.Dial(ctx, s.Addrs[0])
			if err == nil {
				_, err = c.Do("GET", "ready")
			}
			return err
		})
	}}
}
