package main

import (
	"cmp"
	"net"
	"strings"
	"sync"

	"github.com/trivetdb/trivet/cmd/trivet/internal/input"
	"github.com/trivetdb/trivet/node"
)

// canonicalize rewrites choices, sizes and addresses in the form that package node takes. It
// leaves what it does not recognize for Validate to report.
func canonicalize(cfg *node.Config) {
	for _, f := range cfg.Flags() {
		text, ok := f.Field.(*string)
		switch {
		case !ok:
		case f.Choices != nil:
			*text = input.Choice(*text, f.Choices...)
		case f.Kind == "size":
			*text = canonicalSize(*text)
		case f.Kind == "listener":
			// --redis takes redis://host:port, and --http takes http://host:port.
			if rest, ok := strings.CutPrefix(*text, f.Name+"://"); ok && !strings.ContainsAny(rest, "@?") {
				*text = strings.TrimSuffix(rest, "/")
			}
			*text = input.ListenAddress(*text, portOf(f.Default.(string)))
		}
	}
	var join []string
	for _, item := range cfg.Join {
		if input.IsURL(item) { // in one piece, so that the error about it can be redacted
			cfg.Join = []string{strings.Join(cfg.Join, ",")}
			return
		}
		for word := range strings.FieldsSeq(strings.ReplaceAll(item, ",", " ")) {
			join = append(join, input.Address(word, cmp.Or(portOf(cfg.Gossip), "7946")))
		}
	}
	cfg.Join = join
}

// nodeFlagName is canonicalName for the flags of serve. It also lets the name of a CONFIG setting stand for the flag that gives it.
func nodeFlagName(name string) string {
	name = canonicalName(name)
	return cmp.Or(flagsOfSettings()[name], name)
}

var flagsOfSettings = sync.OnceValue(func() map[string]string {
	flags := map[string]string{}
	for _, f := range new(node.Config).Flags() {
		if f.Setting != "" {
			flags[f.Setting] = f.Name
		}
	}
	return flags
})

// portOf returns the port of host:port, or "".
func portOf(addr string) string {
	_, port, _ := net.SplitHostPort(addr)
	return port
}
