package store

import (
	"encoding/json"
	"fmt"

	"github.com/trivetdb/trivet/node/internal/vfs"
)

// peerSecretsName stays in place when data is set aside, because the node needs it to rejoin.
const peerSecretsName = "peer-secrets.json"

// PeerSecrets returns what SetPeerSecrets recorded last, or nil.
func (d *Dir) PeerSecrets() (secrets []string, err error) {
	b, err := d.readFile(peerSecretsName)
	if err != nil || b == nil {
		return nil, err
	}
	if json.Unmarshal(b, &secrets) != nil { // its error may quote a part of a secret
		return nil, fmt.Errorf("%s is damaged", d.at.join(peerSecretsName))
	}
	return secrets, nil
}

// SetPeerSecrets durably records the secrets that the node has derived from passwords.
func (d *Dir) SetPeerSecrets(secrets []string) error {
	b, err := json.Marshal(secrets)
	if err != nil {
		return err
	}
	return vfs.Replace(d.files, d.at.join(peerSecretsName), append(b, '\n'))
}
