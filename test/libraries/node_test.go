//go:build libraries

package libraries

import (
	"encoding/json"
	"path/filepath"
	"testing"
)

var beeQueue = library{
	name: "bee-queue", modes: []string{url, through}, install: node("bee-queue"),
	workers: nodeWorkers, produce: nodeProducer,
	// A job whose worker's connection died is found stalled and runs again.
	holds: 4, twice: true,
}

// Bull 4, the one before BullMQ.
var bull = library{
	name: "bull", modes: []string{url, through}, install: node("bull"),
	workers: nodeWorkers, produce: nodeProducer,
	holds: 4, twice: true,
}

func nodeWorkers(tools toolset, _ string, _ []string) [][]string {
	worker := []string{"node", tools.file("worker.js")}
	return [][]string{worker, worker, worker}
}

func nodeProducer(tools toolset) []string { return []string{"node", tools.file("produce.js")} }

// updateModules installs the newest release of each dependency of the package in a directory.
func updateModules(t *testing.T, dir string) {
	var versions map[string]string
	if err := json.Unmarshal([]byte(command(t, dir, "npm", "pkg", "get", "dependencies")), &versions); err != nil {
		t.Fatal(err)
	}
	install := []string{"install", "--ignore-scripts", "--no-audit", "--no-fund"}
	for name := range versions {
		install = append(install, name+"@latest")
	}
	command(t, dir, "npm", install...)
	t.Log(command(t, dir, "npm", "ls"))
}

// node installs what the library's package-lock.json says.
func node(name string, env ...string) func(t *testing.T, mode string) toolset {
	return func(t *testing.T, _ string) toolset {
		source := absolute(t, name)
		lock, manifest := filepath.Join(source, "package-lock.json"), filepath.Join(source, "package.json")
		home := cached(t, name, []string{lock}, func(dir string) {
			command(t, dir, "cp", lock, manifest, dir)
			// Not npm ci: it refuses a lock file without the builds of other systems.
			command(t, dir, "npm", "install", "--no-save", "--ignore-scripts", "--no-audit", "--no-fund")
			if *newest {
				updateModules(t, dir)
			}
		})
		return toolset{source: source, home: home, env: append(env, "NODE_PATH="+filepath.Join(home, "node_modules"))}
	}
}
