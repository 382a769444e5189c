package peerauth

import (
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/transport"
)

// TestDerivation pins the secret of a password: nodes of different versions must agree on it.
func TestDerivation(t *testing.T) {
	hash := acl.Hash([]byte("s3cret"))
	got := new(deriver).derive([]string{hash, hash})
	if len(got) != 1 || string(got[0]) != "4f24b282ae9f1d4fc0c2f811fb09955c25ec4c9ae2c60a1d7e7e7c82d9cbd7f6" {
		t.Errorf("got %d secrets, the first %s", len(got), string(got[0]))
	}
}

func TestHashesOf(t *testing.T) {
	for lines, want := range map[string]string{
		"ops on >o ~* &* +@all":                                   "",
		"default >d;app on >a ~* +@read;admin on >o ~* &* +@all":  "d o",
		"default -@all +ping;ops on >o ~* &* +@all":               "o",
		"default -@all +ping;app on >a ~* +@read":                 "a",
		"default >d -@admin;ops on >o ~* &* +@all":                "o",
		"default off;app on >a ~* +@read;gone off >g ~* &* +@all": "a",
	} {
		users := acl.NewUsers()
		for line := range strings.SplitSeq(lines, ";") {
			words := strings.Fields(line)
			var fault string
			if users, fault = users.Edit(words[0], words[1:], nil); fault != "" {
				t.Fatal(fault)
			}
		}
		var hashes []string
		for password := range strings.FieldsSeq(want) {
			hashes = append(hashes, acl.Hash([]byte(password)))
		}
		if !slices.Equal(HashesOf(users), hashes) {
			t.Errorf("%s: the hashes are not those of %q", lines, want)
		}
	}
}

func TestRingKeepsTheOldest(t *testing.T) {
	var r ring
	for _, password := range "abcdefghijklmnop" {
		r = r.with([]transport.Secret{transport.Secret(password)})
	}
	if all := r.all(); len(all) != maxPrevious+1 || all[0] != "a" || all[maxPrevious] != "p" {
		t.Errorf("%d secrets, from %s", len(all), string(all[0]))
	}
}

// A disk is a Store whose reads and writes can fail.
type disk struct {
	secrets []string
	err     error
}

func (d *disk) PeerSecrets() ([]string, error) { return d.secrets, d.err }

func (d *disk) SetPeerSecrets(secrets []string) error {
	if d.err == nil {
		d.secrets = secrets
	}
	return d.err
}

// TestFailingDisk checks that a file that cannot be read does not open the port, and that other
// members are not told to rely on a secret that is not saved.
func TestFailingDisk(t *testing.T) {
	d := &disk{err: errors.New("input/output error")}
	k := Open(Config{Store: d, Log: slog.New(slog.DiscardHandler), Hashes: []string{"hash"}, Member: true})
	if k.Exposed() || len(*k.promised.Load()) != 0 {
		t.Errorf("exposed %v, %d secrets promised", k.Exposed(), len(*k.promised.Load()))
	}
	d.err = nil
	k.use(*k.ring.Load())
	if len(d.secrets) != 1 || len(*k.promised.Load()) != 1 {
		t.Errorf("%d secrets saved, %d promised", len(d.secrets), len(*k.promised.Load()))
	}
}
