package store

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/trivetdb/trivet/node/internal/host"
)

// TestPeerSecretsOutliveTheData checks that a node that replaces its data can still rejoin.
func TestPeerSecretsOutliveTheData(t *testing.T) {
	t.Parallel()
	path, want := t.TempDir(), []string{"", "hunter2"}
	d := mustOpen(t, path, "a")
	for _, err := range []error{d.Adopt("cluster", "a"), d.SetPeerSecrets(want), d.Discard(), d.Close()} {
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := mustOpen(t, path, "a").Close(); err != nil {
		t.Fatal(err)
	}
	d, err := openAnew(Options{Path: path, Name: "a", Host: host.OrOS(nil), Log: slog.New(slog.DiscardHandler)}, ErrDamaged)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	if got, err := d.PeerSecrets(); !slices.Equal(got, want) || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
	if err := os.WriteFile(filepath.Join(path, peerSecretsName), []byte(`["hunter2`), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := d.PeerSecrets(); err == nil || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("half a file: %v", err)
	}
}
