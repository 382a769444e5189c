//go:build !unix

package cluster

func lock(string) (unlock func(), err error) { return func() {}, nil }
