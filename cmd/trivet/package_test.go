package main

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// TestPackageSettings looks for the flag of each setting in the packages' configuration file,
// also of those that are commented out.
func TestPackageSettings(t *testing.T) {
	file, err := os.ReadFile("../../deploy/systemd/trivet.yaml")
	if err != nil {
		t.Fatal(err)
	}
	settings := regexp.MustCompile(`(?m)^#?([a-z-]+): `).FindAllSubmatch(file, -1)
	if len(settings) < 10 {
		t.Fatalf("only %d settings found", len(settings))
	}
	for _, s := range settings {
		if serveCommand().Flags().Lookup(string(s[1])) == nil {
			t.Errorf("deploy/systemd/trivet.yaml: there is no --%s", s[1])
		}
	}
}

// TestPackagePassword fills in the packaged file with a password that needs quotes.
func TestPackagePassword(t *testing.T) {
	const password = `#a\b`
	text := strings.NewReplacer("#password:", "password:", "change-me", password).Replace(read(t, "deploy/systemd/trivet.yaml"))
	if value, err := resolve(t, "serve", "--config", writeFile(t, "trivet.yaml", text)); err != nil || value("password") != password {
		t.Errorf("got %q, %v", value("password"), err)
	}
}

// TestUnit checks the lines of the systemd unit whose effects deploy/release/try-deb tests.
func TestUnit(t *testing.T) {
	unit := read(t, "deploy/systemd/trivet.service")
	contains(t, unit, "\nEnvironmentFile=-/etc/trivet/trivet.env\n")
	if strings.Contains(unit, "\nProcSubset=pid") {
		t.Error("the unit hides /proc/meminfo")
	}
}
