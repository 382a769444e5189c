package server

import "testing"

// BullMQ may have the prefix "queues", too, and needs EXECABORT.
func TestOnlyLaravelGetsItsRefusalInTheArray(t *testing.T) {
	onFullNode(t, func(t *testing.T, n fullNode) {
		for keys, laravel := range map[string]bool{"2 queues:a queues:a:notify": true, "3 queues:a:wait queues:a:meta queues:a:delayed": false} {
			v, _ := timed(n.from("a"), "MULTI\r\nEVAL \"redis.call('RPUSH', KEYS[1], ARGV[1])\" "+keys+" job\r\nEXEC", 3)
			if inside := len(v.Elems) == 1 && v.Elems[0].IsError(); inside != laravel || v.IsError() == laravel {
				t.Errorf("%s: %v", keys, v)
			}
		}
	})
}
