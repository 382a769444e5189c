package peer

import (
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
)

// rabbitConfig takes the memory limit, which RabbitMQ does not read from its cgroup.
const rabbitConfig = `total_memory_available_override_value = %d
cluster_formation.peer_discovery_backend = classic_config
log.console.level = warning
`

// RabbitMQ is a cluster of the given rabbitmq-server, whose Addrs speak AMQP. It needs a memory
// limit. Erlang's binaries must be in the same directory or on PATH.
func RabbitMQ(binary string) Kind {
	return Kind{"rabbitmq", "three nodes, fsync by a majority before each publisher confirm", func(ctx context.Context, m Machine, s *Server) error {
		const nodes = 3
		free, err := freeAddresses(2*nodes + 1)
		if err != nil {
			return err
		}
		port := func(i int) string { return strings.TrimPrefix(free[i], "127.0.0.1:") }
		if err := os.WriteFile(filepath.Join(s.dir, ".erlang.cookie"), []byte(rand.Text()), 0o400); err != nil {
			return err
		}
		shared := []string{
			"PATH=" + filepath.Dir(binary) + ":" + os.Getenv("PATH"), "HOME=" + s.dir,
			"ERL_EPMD_ADDRESS=127.0.0.1", "ERL_EPMD_PORT=" + port(2*nodes),
		}
		if err := s.startEPMD(ctx, shared, free[2*nodes]); err != nil {
			return err
		}
		s.Addrs = free[:nodes]
		settings := fmt.Appendf(nil, rabbitConfig, m.Memory)
		for i := range nodes {
			// A node waits for all the peers in its list, so each lists only those that are up.
			name := fmt.Sprintf("r%d", i+1)
			settings = fmt.Appendf(settings, "cluster_formation.classic_config.nodes.%d = %s@localhost\n", i+1, name)
			config := filepath.Join(s.dir, name+".conf")
			if err := os.WriteFile(config, settings, 0o600); err != nil {
				return err
			}
			if _, err := s.add(name, "env", func(p *Process) []string {
				return append(shared[:len(shared):len(shared)],
					"RABBITMQ_NODENAME="+p.Name+"@localhost", "RABBITMQ_NODE_IP_ADDRESS=127.0.0.1",
					"RABBITMQ_NODE_PORT="+port(i), "RABBITMQ_DIST_PORT="+port(nodes+i),
					"RABBITMQ_CONFIG_FILE="+config, "RABBITMQ_MNESIA_BASE="+p.Dir, "RABBITMQ_LOG_BASE="+p.Dir, "RABBITMQ_LOGS=-",
					"RABBITMQ_ENABLED_PLUGINS_FILE="+filepath.Join(p.Dir, "plugins"),
					"RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS=-kernel inet_dist_use_interface {127,0,0,1}",
					"RUNNING_UNDER_SYSTEMD=true", // makes the script exec the VM, so that signals and /proc reach it
					binary)
			}); err != nil {
				return err
			}
			if err := s.untilListening(ctx, free[i]); err != nil {
				return err
			}
		}
		return nil
	}}
}

// startEPMD runs Erlang's port mapper. Otherwise the first node starts one that never exits.
func (s *Server) startEPMD(ctx context.Context, env []string, addr string) error {
	epmd, err := newProcess(s.dir, "epmd", "env")
	if err != nil {
		return err
	}
	epmd.args = append(append(epmd.args, env...), "epmd")
	if err := epmd.Start(); err != nil {
		return err
	}
	s.closers = append(s.closers, epmd.Kill)
	if err := s.untilListening(ctx, addr); err != nil {
		return fmt.Errorf("epmd: %w\n%s", err, epmd.LogTail())
	}
	return nil
}

func (s *Server) untilListening(ctx context.Context, addr string) error {
	return s.until(ctx, func(ctx context.Context) error {
		c, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
		if err != nil {
			return err
		}
		return c.Close()
	})
}
