package input

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"strings"
)

var (
	portPattern = regexp.MustCompile(`^\d+$`)
	hostPattern = regexp.MustCompile(`^\w[\w.-]*$`)
)

// Address completes the address of a server. A host alone gets defaultPort, and a port alone means
// loopback. Anything else is returned trimmed, for the caller to check.
func Address(text, defaultPort string) string {
	text = strings.TrimSpace(text)
	if hostPattern.MatchString(text) && !portPattern.MatchString(text) {
		return net.JoinHostPort(text, defaultPort)
	}
	return ListenAddress(text, defaultPort)
}

// ListenAddress is Address for a listener. The only name that it completes is localhost, because
// a word such as "off" or "none" is more likely a mistake than a host. An empty defaultPort
// leaves hosts as they are.
func ListenAddress(text, defaultPort string) string {
	text = strings.TrimSpace(text)
	if portPattern.MatchString(text) {
		return net.JoinHostPort("127.0.0.1", text)
	}
	host := strings.TrimSuffix(strings.TrimPrefix(text, "["), "]")
	if _, err := netip.ParseAddr(host); defaultPort != "" && (err == nil || host == "localhost") {
		return net.JoinHostPort(host, defaultPort)
	}
	return text
}

// LooksLikeAddress reports whether text is a URL, an IP address or host:port, rather than a name
// or a path.
func LooksLikeAddress(text string) bool {
	first, _, _ := strings.Cut(text, ",")
	_, port, err := net.SplitHostPort(ListenAddress(first, "0"))
	return IsURL(text) || err == nil && portPattern.MatchString(port)
}

// NoNode begins the error of [Unreachable].
const NoNode = "no node answers; name one with --addr"

// Unreachable combines the errors of all addresses that were tried.
func Unreachable(errs []error) error {
	return fmt.Errorf(NoNode+":\n%w", errors.Join(errs...))
}
