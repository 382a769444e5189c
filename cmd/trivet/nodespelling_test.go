package main

import (
	"testing"

	"github.com/trivetdb/trivet/node"
)

func TestListenerSpellings(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ given, want node.Config }{
		{node.Config{Redis: "OFF", Classic: "false", Sentinel: " no"}, node.Config{Redis: node.Off, Classic: node.Off, Sentinel: node.Off}},
		{node.Config{Classic: "0", RedisTLS: "0.0.0.0", Sentinel: "localhost"}, node.Config{Classic: "127.0.0.1:0", RedisTLS: "0.0.0.0:6380", Sentinel: "localhost:26379"}},
		{node.Config{Redis: "redis://a:1/", RedisTLS: "rediss://a:2", Sentinel: "3"}, node.Config{Redis: "a:1", RedisTLS: "a:2", Sentinel: "127.0.0.1:3"}},
	} {
		ports := func(c node.Config) [4]string { return [4]string{c.Redis, c.RedisTLS, c.Classic, c.Sentinel} }
		got := c.given
		canonicalize(&got)
		if ports(got) != ports(c.want) {
			t.Errorf("%q became %q, want %q", ports(c.given), ports(got), ports(c.want))
		}
	}
}
