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
		if value, ok := f.Field.(node.SettingValue); ok {
			_ = value.Set(canonicalSetting(f.Kind, value.String())) // it takes any text
		}
		text, ok := f.Field.(*string)
		switch {
		case !ok:
		case f.Choices != nil:
			*text = input.Choice(*text, f.Choices...)
		case f.Kind == "size":
			*text = canonicalSize(*text)
		case f.Kind == "listener":
			*text = canonicalListener(f, *text)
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

// canonicalSetting rewrites the sizes in a value of a Flag.Kind.
func canonicalSetting(kind, text string) string {
	switch kind {
	case "size":
		return canonicalSize(text)
	case "sizes":
		words := strings.Fields(text)
		for i, word := range words {
			if name, size, found := strings.Cut(word, "="); found {
				words[i] = name + "=" + canonicalSize(size)
			}
		}
		return strings.Join(words, " ")
	}
	return text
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

// usualPorts complete an address without a port, for listeners that are closed by default.
var usualPorts = map[string]string{"redis-tls": "6380", "sentinel": "26379"}

// canonicalListener also takes the port's URL, such as redis://host:port for --redis, and any word for "no" as node.Off.
func canonicalListener(f node.Flag, text string) string {
	if on, ok := input.Bool(text); ok && !on && strings.TrimSpace(text) != "0" { // 0 is any free port
		return node.Off
	}
	scheme := f.Name
	if scheme == "redis-tls" {
		scheme = "rediss"
	}
	if rest, ok := strings.CutPrefix(text, scheme+"://"); ok && !strings.ContainsAny(rest, "@?") {
		text = strings.TrimSuffix(rest, "/")
	}
	return input.ListenAddress(text, cmp.Or(portOf(f.Default.(string)), usualPorts[f.Name]))
}

// portOf returns the port of host:port, or "".
func portOf(addr string) string {
	_, port, _ := net.SplitHostPort(addr)
	return port
}
