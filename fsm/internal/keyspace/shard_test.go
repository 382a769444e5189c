package keyspace

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"

	"github.com/cespare/xxhash/v2"

	"github.com/trivetdb/trivet/test/random"
)

// TestShard compares a shard with Go's map, with hashes that collide often, and
// checks that keys of one hash do not hide each other.
func TestShard(t *testing.T) {
	for _, hashes := range []uint64{1, 5, 100, 1 << 40, 1 << 63} {
		t.Run(fmt.Sprint(hashes), func(t *testing.T) {
			g := random.New(t)
			var sh shard
			want := map[string]*Object{}
			wasSplit, wasJoined := false, false
			hash := func(key string) uint64 {
				return (uint64(len(key))*7919 + uint64(key[0])<<20) * 0x9e3779b97f4a7c15 % hashes
			}
			for step := range 20_000 {
				key := fmt.Sprintf("%c%0*d", 'a'+g.IntN(20), 1+g.IntN(30), 0)
				up := step/4000%2 == 0 // it grows and shrinks again and again
				switch {
				case up && g.IntN(5) > 0 || g.IntN(20) == 0:
					o := &Object{Key: key}
					sh.set(hash(key), []byte(key), o)
					want[key] = o
				case want[key] != nil:
					sh.remove(hash(key), []byte(key))
					delete(want, key)
				}
				if got := sh.get(hash(key), []byte(key)); got != want[key] {
					t.Fatalf("step %d: %q is %v, not %v", step, key, got, want[key])
				}
				slots, most := len(sh.slots), max(minSlots, 16*sh.size)
				if sh.parts != nil {
					wasSplit = true
					most = max(most, parts*minSlots)
					for i := range sh.parts {
						slots += len(sh.parts[i].slots)
					}
				}
				wasJoined = wasJoined || wasSplit && sh.parts == nil
				if sh.size != len(want) || slots > most {
					t.Fatalf("step %d: %d keys, not %d, in %d slots", step, sh.size, len(want), slots)
				}
			}
			if !wasSplit || !wasJoined {
				t.Errorf("split: %t, joined: %t", wasSplit, wasJoined)
			}
			var keys []string
			for _, o := range sh.sorted() {
				keys = append(keys, o.Key)
			}
			if !slices.Equal(keys, slices.Sorted(maps.Keys(want))) {
				t.Errorf("%d keys, not %d", len(keys), len(want))
			}
		})
	}
}

// TestBytesPerKey checks what a key takes besides its name and value, however full the tables are.
func TestBytesPerKey(t *testing.T) {
	if size := reflect.TypeFor[Object]().Size(); size > 64 {
		t.Errorf("an object has %d bytes", size)
	}
	var b bucket
	for n := 1; n <= SplitSize; n++ {
		key := fmt.Sprint(n)
		b.set(xxhash.Sum64String(key), []byte(key), &Object{Key: key})
		if n > minSlots && cap(b.slots) > 2*n+2 {
			t.Fatalf("%d keys have %d slots", n, cap(b.slots))
		}
	}
}

// Keys that share a hash, as anybody can make them, take no long search.
func TestShardCrowd(t *testing.T) {
	keys := random.SameHash(5000)
	st := Empty()
	db := st.DBs.Open(0)
	for _, key := range keys {
		st.Put(db, []byte(key), &Object{Str: key})
	}
	frozen := st.Freeze()
	for i, key := range keys {
		o := db.Get([]byte(key))
		if o == nil || o.Str != key {
			t.Fatalf("key %d is not there", i)
		}
		if i%3 == 0 {
			st.Put(db, []byte(key), &Object{Str: "new"})
		} else if i%3 == 1 {
			st.Delete(0, key, db.Get([]byte(key)), 1)
		}
	}
	for i, key := range keys {
		switch o := db.Get([]byte(key)); {
		case i%3 == 0 && (o == nil || o.Str != "new"), i%3 == 1 && o != nil, i%3 == 2 && (o == nil || o.Str != key):
			t.Fatalf("key %d holds %v", i, o)
		}
		if o := frozen.DBs.At(0).Get([]byte(key)); o == nil || o.Str != key {
			t.Fatalf("a frozen view has lost key %d", i)
		}
	}
	if err := st.Check(); err != nil {
		t.Fatal(err)
	}
	hash := xxhash.Sum64String(keys[0])
	used := 0
	for _, s := range db.shards.at(int(hash >> (64 - shardBits))).of(hash).slots {
		if s.tag != 0 {
			used++
		}
	}
	if used > maxProbe {
		t.Errorf("%d keys of one hash are in a row", used)
	}
	for _, key := range keys {
		if o := db.Get([]byte(key)); o != nil {
			st.Delete(0, key, o, 1)
		}
	}
	if db.Len() != 0 {
		t.Fatalf("%d keys are left", db.Len())
	}
}
