//go:build redis

package server

import (
	"bytes"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/resp"
	"github.com/trivetdb/trivet/test/reference"
)

// realRedis starts a redis-server that is asked the same. Without one the test
// fails: who asks for these tests wants them.
func realRedis(t *testing.T) *wire {
	t.Helper()
	return dial(t, reference.Setup{}.Start(t, "enable-debug-command yes").Addr)
}

// Replies of local commands that must be the same bytes as Redis's.
var sameAsRedis = strings.Split(strings.TrimSpace(`
foo bar baz
foo
foo 'a b'
client
client foo
client foo bar
client id x
select x
select +1
select 16
select -1
select 0
ping a b
ping a
ping
auth x
auth x y
auth default x
auth
auth a b c
hello 4
hello abc
hello 3 auth
hello 3 foo
hello 3 setname
hello 3 setname 'a b'
hello 3 auth nobody x setname 'a b'
client setname 'a b'
client setname ''
client getname
client setname bob
client getname
client list type foo
client list type replica
client list id x
client list id 1000
client list foo
client list id
client kill foo
client kill 1.1.1.1:1
client kill id 0
client kill id x
client kill id 999
client kill type foo
client kill type pubsub
client kill addr foo
client kill user foo
client kill skipme maybe
client kill id 1 type
client kill foo bar
client no-evict on
client no-evict foo
client no-evict
client pause
client pause foo
client pause -1
client pause 0
client pause 10 foo
client pause 1 all x
client unpause
client unpause x
client reply foo
client reply
client reply on
client tracking foo
CLIENT TRACKING
CLIENT TRACKING maybe
client tracking on foo
CLIENT TRACKING ON REDIRECT x
CLIENT TRACKING ON REDIRECT 999
CLIENT TRACKING ON OPTIN OPTOUT
CLIENT TRACKING ON OPTIN BCAST
CLIENT TRACKING ON OPTOUT BCAST
CLIENT TRACKING ON PREFIX a
CLIENT TRACKING ON BCAST PREFIX a PREFIX ab
CLIENT TRACKING ON BCAST PREFIX a PREFIX b
CLIENT TRACKING ON BCAST PREFIX bc
CLIENT TRACKINGINFO
CLIENT TRACKING ON
CLIENT TRACKING ON OPTIN
CLIENT CACHING YES
CLIENT TRACKING OFF
CLIENT GETREDIR
CLIENT TRACKINGINFO
CLIENT CACHING YES
CLIENT TRACKING ON OPTIN NOLOOP
CLIENT TRACKING ON
CLIENT TRACKING ON OPTIN
CLIENT TRACKING ON BCAST
CLIENT CACHING NO
CLIENT CACHING maybe
CLIENT CACHING YES
CLIENT TRACKINGINFO
PING
CLIENT TRACKINGINFO
CLIENT TRACKING OFF
CLIENT TRACKING ON OPTOUT
CLIENT CACHING YES
CLIENT CACHING NO
CLIENT TRACKINGINFO
CLIENT GETREDIR
CLIENT TRACKING OFF BCAST
CLIENT TRACKING ON BCAST
CLIENT TRACKINGINFO
client tracking off
client caching foo
client getredir
client setinfo foo bar
client setinfo LIB-NAME 'a b'
client setinfo lib-ver 1
client maint_notifications on
client no-touch foo
client kill maxage 0
client kill maxage x
client list id 0 -1
client unblock 1 foo
waitaof a 0 0
waitaof 2 0 0
waitaof 0 -1 0
slowlog get -2
slowlog get foo
slowlog get 1 2
slowlog foo
slowlog len 1
slowlog
latency latest
latency history foo
latency graph foo
latency reset foo
latency reset
latency histogram foo
latency histogram get set
latency
latency foo
wait a 1
wait 1 a
wait 1 -1
wait -1 0
wait 0 0
wait 1 10
debug foo
debug sleep
debug sleep x
debug sleep 0
debug object
debug object nokey
debug object a b
debug error 'FOO bar'
debug
shutdown foo
shutdown save nosave
shutdown abort
shutdown abort now
failover to
failover abort
failover timeout -1
failover timeout x
failover timeout 1 timeout 2
failover foo
failover to localhost x
failover timeout 10 abort
memory purge
memory foo
memory
memory doctor x
bgsave foo
bgsave schedule x
monitor x
config get foo
config get maxmemory
config get SAVE
config get list-max-ziplist-size
config get
config
config foo
config set foo 1
config set foo 1 databases 2
config set maxmemory abc
config set maxmemory -1
config set maxmemory 1zb
config set maxmemory 5%
config set maxmemory 1.5gb
config set maxmemory 1gb maxclients
config set maxmemory 1gb maxmemory 2gb
config set maxmemory 1gb timeout x
config get maxmemory
config set MaxMemory 10mb
config get MAXmemory
config set maxmemory 1000k maxclients 4000
config set maxmemory-policy foo
config set maxmemory-policy NOEVICTION
config set timeout abc
config set timeout 01
config set timeout +1
config set timeout -1
config set timeout 2147483648
config set maxclients 0
config set maxclients 4294967296
config set slowlog-log-slower-than -2
config set slowlog-log-slower-than -1
config get slowlog-log-slower-than
config set slowlog-max-len 99999999999999999999
config get slowlog-max-len
config set latency-monitor-threshold -1
config set latency-monitor-threshold 5
config get latency-monitor-threshold
config set notify-keyspace-events Q
config set notify-keyspace-events KEA
config get notify-keyspace-events
config set notify-keyspace-events Kg$xlm
config get notify-keyspace-events
config set notify-keyspace-events VITSconmEKdatexzhsl$
config get notify-keyspace-events
config set notify-keyspace-events ''
config get notify-keyspace-events
config set client-output-buffer-limit abc
config set client-output-buffer-limit 'pubsub 1 2'
config set client-output-buffer-limit 'pubsub 1 2 x'
config set client-output-buffer-limit 'pubsub 1mb 0 0'
config set save ''
config set maxmemory 0
config set
config set foo
config set 'a b' c
config rewrite x
config resetstat x
config resetstat
command info nosuch client|nosuch
command getkeys get a
command getkeys nosuch a
command getkeys mset a b c d
command getkeys get a b c
command getkeys client id
command getkeys client nosuch
command list filterby aclcat foo
command list filterby module x
command list filterby foo bar
command list filterby pattern getde*
command list foo
command docs nosuch
command foo
info foo
info cluster
reset
echo
echo a
role x
time x
exec a
multi
exec a
exec
multi
set a
exec a b
discard
quit a b
`), "\n")

func TestRepliesAgreeWithRedis(t *testing.T) {
	real, ours := realRedis(t), dial(t, start(t, Options{}).redis)
	for _, line := range sameAsRedis {
		want, got := real.value(line), ours.value(line)
		if a, b := got.Append(nil, resp.Canonical), want.Append(nil, resp.Canonical); !bytes.Equal(a, b) {
			t.Errorf("%s: %q, in Redis %q", line, a, b)
		}
	}
	real.closed()
	ours.closed()
}

// What is refused once there is too much data, and how.
var fullAsRedis = strings.Split(strings.TrimSpace(`
set big xxxxxxxxxxxxxxxxxxxx
rpush list a b c d e f
config set maxmemory 1
set a 1
set
set a 1 foo bar
get big
append big x
lpop list
lmove list list left right
blmove list list left right 1
brpop list 1
multi
set a 1
exec
multi
set a
exec
eval 'return redis.call("set", "a", "1")' 0
eval 'return redis.pcall("set", "a", "1").err' 0
eval 'return redis.call("get", "big")' 0
eval 'redis.call("lpop", "list"); return redis.call("set", "a", "1")' 0
eval 'redis.call("get", "big"); return redis.call("set", "a", "1")' 0
eval "#!lua\nreturn redis.call('set', 'a', '1')" 0
eval "#!lua\nreturn 1" 0
eval "#!lua flags=no-writes\nreturn redis.call('get', 'big')" 0
eval "#!lua flags=allow-oom\nreturn redis.call('set', 'b', '1')" 0
eval_ro "return redis.call('get', 'big')" 0
expire big 100
persist big
publish a b
subscribe a
psubscribe a
ssubscribe a
del big a b
config set maxmemory 0
set a 1
config set maxmemory 1
multi
get a
set a 1
exec
multi
get a
lpop list
exec
multi
eval 'return redis.call("set", "c", "1")' 0
exec
`), "\n")

func TestFullAgreesWithRedis(t *testing.T) {
	real, ours := realRedis(t), dial(t, start(t, Options{}).redis)
	for _, line := range fullAsRedis {
		want, got := real.value(line), ours.value(line)
		if a, b := got.Append(nil, resp.Canonical), want.Append(nil, resp.Canonical); !bytes.Equal(a, b) {
			t.Errorf("%s: %q, in Redis %q", line, a, b)
		}
	}
}
