//go:build history

package promises

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// chartValues returns the values that have a default, and the values and choices that the
// schema accepts.
func chartValues(t *testing.T, v *version) set {
	read := func(name string) (content map[string]any) {
		text, err := os.ReadFile(filepath.Join(v.dir, "helm/trivet", name))
		if err == nil {
			err = yaml.Unmarshal(text, &content)
		}
		if err != nil {
			t.Fatal(err)
		}
		return content
	}
	found := set{}
	addDefaults(found, "values.yaml: ", read("values.yaml"))
	plausible(t, v, "defaults", len(found), 80)
	schema := read("values.schema.json")
	addAccepted(found, "values.schema.json: ", schema, schema)
	return found
}

func addDefaults(to set, path string, value any) {
	values, _ := value.(map[string]any)
	for name, below := range values {
		to[path+"."+name] = true
		addDefaults(to, path+"."+name, below)
	}
}

func addAccepted(to set, path string, part any, whole map[string]any) {
	schema, _ := part.(map[string]any)
	for keyword, value := range schema {
		list, _ := value.([]any)
		switch keyword {
		case "properties":
			for name, below := range value.(map[string]any) {
				to[path+"."+name] = true
				addAccepted(to, path+"."+name, below, whole)
			}
		case "items":
			addAccepted(to, path+"[]", value, whole)
		case "enum":
			for _, choice := range list {
				to[fmt.Sprintf("%s = %v", path, choice)] = true
			}
		case "allOf", "anyOf", "oneOf":
			for _, one := range list {
				addAccepted(to, path, one, whole)
			}
		case "$ref":
			var target any = whole
			for _, name := range strings.Split(value.(string), "/")[1:] {
				target = target.(map[string]any)[name]
			}
			addAccepted(to, path, target, whole)
		}
	}
}
