package main

import (
	"context"
	"errors"
	"path/filepath"
)

// standby follows docs/standby.md, and deletes the namespaces that the page makes.
func standby(ctx context.Context, s *suite) (string, error) {
	chart, err := filepath.Abs(s.chart())
	if err != nil {
		return "", err
	}
	note, err := s.walk(ctx, "standby.md", "./helm/trivet", chart, "/trivet promote", "/trivet promote --force") // a drill, since the primary keeps running
	if err != nil {
		return note, err
	}
	for _, name := range []string{"east", "west"} {
		other := *s.kube
		other.namespace = name
		err = errors.Join(err, other.deleteNamespace(ctx))
	}
	return note, err
}
