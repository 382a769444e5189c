package transport

import "errors"

// A dialer begins with an offer, which looks like the start of a proof to a version that knows none:
//
//	kindProof | proofVersion | offerMark | 1 to encrypt, or 0 | random bytes up to nonceSize
//
// Such a version goes on with the proof, in clear text. Any other answers helloAccepted, starts TLS if
// it was asked to, and expects the proof, the hello and an introduction.
//
// The offer is the nonce of that older proof. So an attacker cannot remove it to force clear text.
const offerMark = "trivet/2"

// errAccepted ends a proof whose start the peer has taken as an offer.
var errAccepted = errors.New("the peer has accepted the offer")

// errNeedsProof means that a version without offers has challenged a dialer that has no secret.
var errNeedsProof = errors.New("the peer asks for a proof")

type nonce [nonceSize]byte

func newOffer(encrypt bool) nonce {
	n := newNonce()
	copy(n[:], offerMark)
	n[len(offerMark)] = 0
	if encrypt {
		n[len(offerMark)] = 1
	}
	return n
}

func (n nonce) isOffer() bool { return string(n[:len(offerMark)]) == offerMark }

// encrypts reports whether an offer asks for TLS.
func (n nonce) encrypts() bool { return n[len(offerMark)] == 1 }
