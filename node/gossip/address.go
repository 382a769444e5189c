package gossip

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/trivetdb/trivet/node/internal/host"
	"github.com/trivetdb/trivet/node/internal/task"
)

// resolveFor is how long a node waits at its start for the name that it advertises. A name
// server may learn of a new pod later than the pod itself, and cache for a while that there
// is no such name. Meanwhile the node is alive, and logs what it waits for.
const resolveFor = time.Minute

// split splits host:port.
func split(addr string) (host string, port int, err error) {
	host, text, err := net.SplitHostPort(addr)
	if err != nil {
		return "", 0, err
	}
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return "", 0, fmt.Errorf("address %s: port %q is not a number from 0 to 65535", addr, text)
	}
	return host, int(n), nil
}

// resolve returns an address of host. It tries again for a while.
func resolve(machine *host.Host, host string, log func(error)) (string, error) {
	if ip := net.ParseIP(host); ip != nil {
		return host, nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), resolveFor)
	defer cancel()
	for said := false; ; {
		ips, err := lookup(ctx, machine, host)
		if err == nil {
			return ips[0], nil
		}
		if !said {
			log(err)
			said = true
		}
		if task.Sleep(ctx, 200*time.Millisecond) != nil {
			return "", err
		}
	}
}

// lookup returns all addresses of a name, IPv4 first; at least one unless there is an error.
func lookup(ctx context.Context, machine *host.Host, name string) ([]string, error) {
	addrs, err := host.OrOS(machine).Lookup(ctx, name)
	if err != nil {
		return nil, err
	}
	var four, six []string
	for _, a := range addrs {
		if a.IP.To4() != nil {
			four = append(four, a.IP.String())
		} else {
			six = append(six, a.String())
		}
	}
	if len(four)+len(six) == 0 {
		return nil, fmt.Errorf("lookup %s: no addresses", name)
	}
	return append(four, six...), nil
}
