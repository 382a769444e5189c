package keys

var ErrMergeTTL = errMergeTTL
