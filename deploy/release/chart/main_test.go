package main

import (
	"bytes"
	"context"
	"encoding/json"
	"testing"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/registry"
	"oras.land/oras-go/v2/content"
	"oras.land/oras-go/v2/content/oci"
)

// TestLayout reads the chart back from the layout, as `helm pull` reads it from a registry.
func TestLayout(t *testing.T) {
	out := t.TempDir()
	if err := run("../../../helm/trivet", "1.2.3", out); err != nil {
		t.Fatal(err)
	}
	ctx := context.Background()
	store, err := oci.New(out + "/chart")
	if err != nil {
		t.Fatal(err)
	}
	tagged, err := store.Resolve(ctx, "1.2.3")
	if err != nil {
		t.Fatal(err)
	}
	text, err := content.FetchAll(ctx, store, tagged)
	if err != nil {
		t.Fatal(err)
	}
	var manifest ocispec.Manifest
	if err := json.Unmarshal(text, &manifest); err != nil {
		t.Fatal(err)
	}
	if manifest.Config.MediaType != registry.ConfigMediaType || len(manifest.Layers) != 1 || manifest.Layers[0].MediaType != registry.ChartLayerMediaType {
		t.Fatalf("no chart: %s", text)
	}
	packed, err := content.FetchAll(ctx, store, manifest.Layers[0])
	if err != nil {
		t.Fatal(err)
	}
	c, err := loader.LoadArchive(bytes.NewReader(packed))
	if err != nil {
		t.Fatal(err)
	}
	if c.Metadata.Version != "1.2.3" || c.Metadata.AppVersion != "1.2.3" || c.Validate() != nil {
		t.Errorf("%+v", c.Metadata)
	}
}
