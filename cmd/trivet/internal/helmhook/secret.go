package helmhook

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"net/http"
	"time"

	"github.com/trivetdb/trivet/node"
)

// The keys of a release's Secret, apart from the password's.
const (
	PeerSecretKey = "peer-secret"
	GossipKey     = "gossip-key"
	usernameKey   = "username" // for tools such as KEDA that read both credentials from a Secret
	// acceptedKey holds a second password that nodes accept while clients switch to a new one.
	acceptedKey = "accepted-passwords"
)

// A SecretSpec says what the release's Secret must contain. Existing values are kept, unless
// NewPassword replaces the password.
type SecretSpec struct {
	Name            string        // "" for no Secret
	Generate        []string      // keys that get random values: PeerSecretKey, GossipKey
	PasswordKey     string        // "" for no password
	NewPassword     string        // "" keeps the current password, or generates one
	KeepOldPassword bool          // keep accepting the previous password
	Timeout         time.Duration // for all nodes to accept NewPassword
}

// A secret is a Kubernetes Secret. Its values are in base64, which is how json encodes []byte.
type secret struct {
	Metadata metadata          `json:"metadata"`
	Data     map[string][]byte `json:"data"`
}

// readSecret returns the release's Secret, or nil if it does not exist.
func (r *Release) readSecret(ctx context.Context) (*secret, error) {
	return get[secret](ctx, r, coreAPI, "secrets", r.Secret.Name)
}

// fillSecret adds what the Secret lacks, and then changes the password. If two Jobs run at once,
// the loser gets a conflict, retries, and finds the winner's values.
func (r *Release) fillSecret(ctx context.Context, set *statefulSet) error {
	for {
		old, err := r.readSecret(ctx)
		if err != nil {
			return err
		}
		if old == nil {
			err = r.createSecret(ctx)
		} else if err = r.addMissing(ctx, old); err == nil {
			return r.changePassword(ctx, old, set)
		}
		if !isStatus(err, http.StatusConflict) {
			return err
		}
		if sleep(ctx, time.Second) != nil {
			return errors.Join(err, ctx.Err())
		}
	}
}

func (r *Release) createSecret(ctx context.Context) error {
	err := r.call(ctx, http.MethodPost, coreAPI, "secrets", "", map[string]any{
		"apiVersion": "v1", "kind": "Secret", "type": "Opaque", "data": r.missingValues(nil),
		"metadata": map[string]any{
			"name":   r.Secret.Name,
			"labels": map[string]string{"app.kubernetes.io/name": "trivet", "app.kubernetes.io/managed-by": "trivet"},
		},
	}, nil)
	if err == nil {
		r.logf("made the Secret %s", r.Secret.Name)
	}
	return err
}

// missingValues returns new values for the keys that are not in have.
func (r *Release) missingValues(have map[string][]byte) map[string][]byte {
	added := map[string][]byte{}
	for _, key := range r.Secret.Generate {
		if len(have[key]) == 0 {
			added[key] = []byte(node.NewSecret())
		}
	}
	if r.Secret.PasswordKey != "" && len(have[usernameKey]) == 0 {
		added[usernameKey] = []byte("default")
	}
	if key := r.Secret.PasswordKey; key != "" && len(have[key]) == 0 {
		added[key] = []byte(cmp.Or(r.Secret.NewPassword, rand.Text()))
	}
	return added
}

func (r *Release) addMissing(ctx context.Context, s *secret) error {
	added := r.missingValues(s.Data)
	if len(added) == 0 {
		return nil
	}
	if err := r.patchSecret(ctx, added, s.Metadata.ResourceVersion); err != nil {
		return err
	}
	for key, value := range added {
		if s.Data == nil {
			s.Data = map[string][]byte{}
		}
		s.Data[key] = value
		r.logf("created the key %s of the Secret %s", key, r.Secret.Name)
	}
	return nil
}

// patchSecret sets keys; a nil value removes one. If version is not empty, the patch fails unless
// it is the Secret's current resource version.
func (r *Release) patchSecret(ctx context.Context, data map[string][]byte, version string) error {
	change := map[string]any{"data": data}
	if version != "" {
		change["metadata"] = map[string]string{"resourceVersion": version}
	}
	return r.call(ctx, http.MethodPatch, coreAPI, "secrets", r.Secret.Name, change, nil)
}
