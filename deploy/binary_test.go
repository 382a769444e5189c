package deploy

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

// Tests that give the chart a cluster to look at, or a parent chart, always use Helm 4's libraries.
var helmBinary = flag.String("helm", "", "render and lint with this helm binary, such as Helm 3's, instead of Helm 4's libraries")

// collectTemplate gathers the output of all templates in one object. `helm template` itself would
// reorder the documents and leave out the notes.
const collectTemplate = `apiVersion: v1
kind: ConfigMap
metadata: {name: rendered}
data:
{{- range splitList " " %q }}
  {{ . }}: {{ include (print $.Template.BasePath "/" .) $ | toJson }}
{{- end }}
`

func runHelm(t *testing.T, stdin string, args ...string) (string, error) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), *helmBinary, args...)
	var stderr bytes.Buffer
	cmd.Stdin, cmd.Stderr = strings.NewReader(stdin), &stderr
	cmd.Env = append(os.Environ(), "KUBECONFIG="+os.DevNull)
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%w: %s%s", err, out, &stderr)
	}
	return string(out), nil
}

// renderWithBinary is render for -helm.
func renderWithBinary(t *testing.T, version, values string) (map[string]string, error) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "trivet")
	if err := os.CopyFS(dir, os.DirFS(chartDir)); err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, file := range load(t).Templates {
		if name := strings.TrimPrefix(file.Name, "templates/"); !strings.HasPrefix(name, "_") {
			names = append(names, name)
		}
	}
	collect := fmt.Appendf(nil, collectTemplate, strings.Join(names, " "))
	if err := os.WriteFile(filepath.Join(dir, "templates", "collect.yaml"), collect, 0o600); err != nil {
		t.Fatal(err)
	}
	out, err := runHelm(t, values, "template", "trivet", dir, "--namespace", "queues", "--kube-version", version,
		"--values", "-", "--show-only", "templates/collect.yaml")
	if err != nil {
		return nil, err
	}
	var rendered struct{ Data map[string]string }
	if err := yaml.Unmarshal([]byte(out), &rendered); err != nil {
		t.Fatal(err)
	}
	for name, text := range rendered.Data {
		if strings.TrimSpace(text) == "" {
			delete(rendered.Data, name)
		}
	}
	return rendered.Data, nil
}

func lintWithBinary(t *testing.T, name string) {
	t.Helper()
	if _, err := runHelm(t, values(t, name), "lint", chartDir, "--strict", "--namespace", "queues", "--kube-version", current, "--values", "-"); err != nil {
		t.Errorf("%s: %v", name, err)
	}
}
