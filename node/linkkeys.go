package node

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/trivetdb/trivet/node/internal/peer"
	"github.com/trivetdb/trivet/node/internal/replica"
	"github.com/trivetdb/trivet/node/internal/task"
	"github.com/trivetdb/trivet/node/internal/vfs"
)

const (
	// sealedPrefix begins an encrypted password. The ID of its key and the ciphertext follow.
	sealedPrefix = "\x00sealed:"
	linkKeyBytes = 32
	linkKeyID    = 16 // characters
	// linkKeyGrace is how long a key is kept for a link that has not reached this node's state.
	linkKeyGrace   = time.Minute
	linkKeyTimeout = 2 * time.Second
)

// linkKeys encrypts the password of a link with a key of its own, which the nodes pass to each other outside the log.
// They delete it when the link ends, so no log segment or snapshot can give the password away afterwards.
type linkKeys struct {
	files   vfs.FS
	dir     string
	replica *replica.Replica
	log     *slog.Logger
	links   *links // set by start

	writing sync.Mutex
	keep    map[string]time.Time // by file, until when an unused key stays; only tend uses it
}

// A linkKeyCall asks for the key with an ID, or else brings a key.
type linkKeyCall struct {
	ID  string `json:"id,omitempty"`
	Key []byte `json:"key,omitempty"`
}

func (k *linkKeys) start(tasks *task.Group, l *links) {
	k.links, k.keep = l, map[string]time.Time{}
	l.router.Handle(peer.CallLinkKey, peer.JSON(k.serve))
	tasks.Every(time.Second, k.tend)
}

func (k *linkKeys) serve(call linkKeyCall) ([]byte, error) {
	if call.Key != nil {
		return nil, k.save(call.Key)
	}
	return vfs.ReadFile(k.files, k.path(call.ID))
}

func idOfKey(key []byte) string {
	sum := sha256.Sum256(key)
	return hex.EncodeToString(sum[:])[:linkKeyID]
}

// path keeps any ID within the directory.
func (k *linkKeys) path(id string) string {
	return filepath.Join(k.dir, "link-"+filepath.Base(id)+".key")
}

func (k *linkKeys) save(key []byte) error {
	k.writing.Lock()
	defer k.writing.Unlock()
	return vfs.Replace(k.files, k.path(idOfKey(key)), key)
}

// ask returns the answers of the other members that give one.
func (k *linkKeys) ask(ctx context.Context, call linkKeyCall) [][]byte {
	ctx, cancel := context.WithTimeout(ctx, linkKeyTimeout)
	defer cancel()
	return peer.Gather(k.links.id, k.links.members(), func(m peer.Member) ([]byte, bool) {
		key, err := peer.CallJSON[[]byte](ctx, k.links.call, m.Addr, peer.CallLinkKey, call)
		return key, err == nil
	})
}

func linkCipher(key []byte) (cipher.AEAD, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

// seal encrypts a password, and gives the key to the members that answer. The others fetch it later.
func (k *linkKeys) seal(ctx context.Context, password string) (string, error) {
	key := make([]byte, linkKeyBytes)
	rand.Read(key)
	box, err := linkCipher(key)
	if err != nil {
		return "", err
	}
	if err := k.save(key); err != nil {
		return "", fmt.Errorf("save the key for the primary's password: %w", err)
	}
	k.ask(ctx, linkKeyCall{Key: key})
	return sealedPrefix + idOfKey(key) + string(box.Seal(nil, nil, []byte(password), nil)), nil
}

// cutSealed returns an empty ID for a password in clear text.
func cutSealed(password string) (id, ciphertext string) {
	rest, sealed := strings.CutPrefix(password, sealedPrefix)
	if !sealed || len(rest) < linkKeyID {
		return "", ""
	}
	return rest[:linkKeyID], rest[linkKeyID:]
}

// load returns nil if this node lacks the key, or its file is damaged.
func (k *linkKeys) load(id string) []byte {
	key, err := vfs.ReadFile(k.files, k.path(id))
	if err != nil || idOfKey(key) != id {
		return nil
	}
	return key
}

// open reverses seal. It returns a password in clear text as it is.
func (k *linkKeys) open(password string) (string, error) {
	id, ciphertext := cutSealed(password)
	if id == "" {
		return password, nil
	}
	key := k.load(id)
	if key == nil {
		return "", errors.New("this node lacks the key for the primary's password: if no other member has it, run trivet import --follow again")
	}
	box, err := linkCipher(key)
	if err != nil {
		return "", err
	}
	plain, err := box.Open(nil, nil, []byte(ciphertext), nil)
	return string(plain), err
}

// tend fetches the key of the present link, and deletes the others.
func (k *linkKeys) tend(ctx context.Context) {
	if !k.replica.Current() {
		return
	}
	id, _ := cutSealed(k.replica.Link().Password)
	if id != "" && k.load(id) == nil {
		k.fetch(ctx, id)
	}
	paths, _ := vfs.Match(k.files, k.dir, "link-*.key*") // the next call tries again
	for _, path := range paths {
		switch until, known := k.keep[path]; {
		case id != "" && path == k.path(id):
			k.keep[path] = time.Time{}
		case !known:
			k.keep[path] = time.Now().Add(linkKeyGrace)
		case time.Now().After(until) && k.files.RemoveAll(path) == nil:
			delete(k.keep, path)
		}
	}
}

func (k *linkKeys) fetch(ctx context.Context, id string) {
	keys := k.ask(ctx, linkKeyCall{ID: id})
	i := slices.IndexFunc(keys, func(key []byte) bool { return idOfKey(key) == id })
	if i < 0 {
		return
	}
	if err := k.save(keys[i]); err != nil {
		k.log.Warn("cannot save the key for the primary's password; check the disk", "err", err)
	}
}
