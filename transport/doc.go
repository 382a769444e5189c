// Package transport connects the nodes of a cluster. It moves bytes and does not know what
// they mean. DESIGN.md has the reasons.
//
// A [Network] makes connections: [TCP] in production, test/pipenet in tests. A [Mux] owns the one
// port for peers. The first byte of a connection tells whether it is a raft stream, which raft
// gets untouched, or carries calls, which the mux serves. A [Link] makes calls to one peer, many
// at a time on one connection.
//
// The invariant: [ErrNotSent] means that no byte of the request was given to the network, so
// the caller may send it again anywhere. After [ErrUnknown] the request may have taken effect.
//
// On the wire, the dialer first makes an offer, see offer.go. If it has a secret, TLS starts, and both
// sides prove that they know the secret, see proof.go. Then the dialer sends
//
//	kind ('R', 'A' or 'C') | length byte | cluster identity | length byte | node identity | introduction
//
// The cluster identity is the dialer's own. The node identity says which node it wants to
// reach, and is empty for any. The acceptor answers 5 and its own [Introduction]. Then it sends 0 to admit
// the connection, or 1 | length byte | reason, and closes. A call connection then carries frames both ways:
//
//	uint32 length of body | uint64 id | byte kind | body
//
// in big endian. Each side sends a ping at a fixed interval, so that the other can tell an idle
// peer from a dead one. With certificates all of this, even the offer, is inside their TLS session.
package transport
