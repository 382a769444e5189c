//go:build !unix

package disk

import "errors"

// Space is not known here.
func Space(string) (size, free uint64, err error) { return 0, 0, errors.ErrUnsupported }
