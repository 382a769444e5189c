// Command chart packages the Helm chart, and puts it into an OCI layout as `helm push` would
// put it into a registry: chart CHART VERSION OUT
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	chart "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	chartutil "helm.sh/helm/v4/pkg/chart/v2/util"
	"helm.sh/helm/v4/pkg/registry"
	"oras.land/oras-go/v2"
	"oras.land/oras-go/v2/content/oci"
)

func main() {
	if len(os.Args) != 4 {
		fmt.Fprintln(os.Stderr, "usage: chart CHART VERSION OUT")
		os.Exit(2)
	}
	if err := run(os.Args[1], os.Args[2], os.Args[3]); err != nil {
		fmt.Fprintln(os.Stderr, "chart:", err)
		os.Exit(1)
	}
}

// run writes out/NAME-VERSION.tgz and the layout out/chart.
func run(dir, version, out string) error {
	c, err := loader.Load(dir)
	if err != nil {
		return err
	}
	c.Metadata.Version, c.Metadata.AppVersion = version, version
	file, err := chartutil.Save(c, out)
	if err != nil {
		return err
	}
	packed, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	return layout(context.Background(), c.Metadata, packed, filepath.Join(out, "chart"))
}

func layout(ctx context.Context, about *chart.Metadata, packed []byte, dir string) error {
	store, err := oci.New(dir)
	if err != nil {
		return err
	}
	text, err := json.Marshal(about)
	if err != nil {
		return err
	}
	config, err := oras.PushBytes(ctx, store, registry.ConfigMediaType, text)
	if err != nil {
		return err
	}
	layer, err := oras.PushBytes(ctx, store, registry.ChartLayerMediaType, packed)
	if err != nil {
		return err
	}
	manifest, err := oras.PackManifest(ctx, store, oras.PackManifestVersion1_0, registry.ConfigMediaType, oras.PackManifestOptions{
		ConfigDescriptor: &config,
		Layers:           []ocispec.Descriptor{layer},
		ManifestAnnotations: map[string]string{
			ocispec.AnnotationTitle: about.Name, ocispec.AnnotationVersion: about.Version, ocispec.AnnotationDescription: about.Description,
		},
	})
	if err != nil {
		return err
	}
	return store.Tag(ctx, manifest, about.Version)
}
