package node

import (
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"

	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/gossip"
	"github.com/trivetdb/trivet/node/textfile"
	"github.com/trivetdb/trivet/transport"
)

// files are what a node reads from files that may change while it runs. A field that is nil
// was not asked for. Validate opens them and Open uses the same, so a file that changes in
// between cannot pass one and fail the other.
type files struct {
	clients *transport.Certificates
	peers   *transport.Certificates
	secrets *transport.Secrets
	said    []transport.Secret // the secrets at the start
	derived []transport.Secret // from passwords, kept while a cluster gets its first peer secret
	gossip  [][]byte           // the keys at the start
	// passwords are those of the default user at the start.
	passwords passwords
	users     usersFile // at the start
}

// clientAuth are the values of Config.TLSAuthClients.
var clientAuth = map[string]tls.ClientAuthType{
	"no": tls.NoClientCert, "optional": tls.VerifyClientCertIfGiven, "yes": tls.RequireAndVerifyClientCert,
}

// openFiles reads all files that the configuration names. The error has all faults.
func openFiles(c *Config) (f files, err error) {
	var faults []error
	fault := func(flags string, err error) {
		if err != nil {
			faults = append(faults, fmt.Errorf("%s: %w", flags, err))
		}
	}
	auth := clientAuth[c.TLSAuthClients]
	switch {
	case c.TLS == (Certificate{}) && auth == tls.NoClientCert:
	case c.TLS.Cert == "" || c.TLS.Key == "":
		fault("tls", errors.New("give both tls-cert-file and tls-key-file"))
	case c.TLS.CA == "" && auth != tls.NoClientCert:
		fault("tls", errors.New("tls-auth-clients needs tls-ca-cert-file, the CA that signs client certificates"))
	default:
		f.clients, err = transport.LoadServerCertificates(c.TLS.Cert, c.TLS.Key, c.TLS.CA, auth)
		fault("tls", err)
	}
	switch {
	case c.PeerTLS == (Certificate{}):
	case c.PeerTLS.Cert == "" || c.PeerTLS.Key == "" || c.PeerTLS.CA == "":
		fault("peer-tls", errors.New("give all of peer-tls-cert-file, peer-tls-key-file and peer-tls-ca-cert-file"))
	default:
		f.peers, err = transport.LoadCertificates(c.PeerTLS.Cert, c.PeerTLS.Key, c.PeerTLS.CA)
		fault("peer-tls", err)
	}
	fault("peer-auth", f.openSecrets(c))
	f.passwords, err = configuredPasswords(c)
	fault("password-file", err)
	_, err = c.Primary.credentials(fsm.Link{TLS: true})
	faults = append(faults, err)
	if c.GossipKeyFile != "" {
		f.gossip, err = readKeys(c.GossipKeyFile)
		fault("gossip-key-file", err)
	}
	if c.UsersFile != "" {
		text, err := textfile.Read(c.UsersFile)
		if err == nil {
			f.users, err = parseUsersFile(text, c.hasPassword())
		}
		fault("users-file", err)
	}
	return f, errors.Join(faults...)
}

// warn logs what is valid but probably not intended.
func (f *files) warn(log *slog.Logger) {
	f.passwords.warnOfSpaces(log)
	if f.users.users == nil {
		return
	}
	if len(f.users.lines) == 0 {
		log.Warn("the users file has no users")
	}
	if f.passwords.overriddenBy(f.users.users.Get(acl.Default)) != "" {
		log.Warn("the users file overrides the configured password; remove the password, or the file's line for the default user")
	}
}

func readKeys(file string) ([][]byte, error) {
	text, err := textfile.Read(file)
	if err != nil {
		return nil, err
	}
	keys, err := gossip.ParseKeys(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return keys, nil
}
