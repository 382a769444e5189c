package deploy

import (
	"testing"

	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/common/util"
	chart "helm.sh/helm/v4/pkg/chart/v2"
	chartutil "helm.sh/helm/v4/pkg/chart/v2/util"
	"helm.sh/helm/v4/pkg/engine"
)

// TestDependency has another chart depend on this one, with a condition.
func TestDependency(t *testing.T) {
	for enabled, want := range map[bool]bool{true: true, false: false} {
		parent := &chart.Chart{Metadata: &chart.Metadata{
			APIVersion: chart.APIVersionV2, Name: "shop", Version: "1.0.0",
			Dependencies: []*chart.Dependency{{Name: "trivet", Version: "*", Condition: "trivet.enabled"}},
		}}
		parent.AddDependency(load(t))
		values := map[string]any{"trivet": map[string]any{"enabled": enabled, "replicas": 5}, "global": map[string]any{"mine": true}}
		if err := chartutil.ProcessDependencies(parent, values); err != nil {
			t.Fatal(err)
		}
		all, err := util.ToRenderValues(parent, values, common.ReleaseOptions{Name: "shop", Namespace: "x", IsInstall: true}, common.DefaultCapabilities)
		if err != nil {
			t.Fatal(err)
		}
		files, err := engine.Render(parent, all)
		if err != nil {
			t.Fatal(err)
		}
		if _, there := files["shop/charts/trivet/templates/statefulset.yaml"]; there != want {
			t.Errorf("enabled %v: rendered %v", enabled, there)
		}
	}
}
