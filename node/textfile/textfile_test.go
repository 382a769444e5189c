package textfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestRead(t *testing.T) {
	for name, c := range map[string]struct{ saved, want string }{
		"empty":                {"", ""},
		"one byte":             {"a", "a"},
		"plain":                {"a \nä\n", "a \nä\n"},
		"CRLF":                 {"a\r\nb\r\n", "a\nb\n"},
		"BOM":                  {"\ufeffa\r\n", "a\n"},
		"joined files":         {"\ufeffa\r\n\ufeffb\r\n", "a\nb\n"},
		"UTF-16LE":             {"\xff\xfea\x00\xac\x20\r\x00\n\x00", "a€\n"},
		"UTF-16BE":             {"\xfe\xff\x00a\xd8\x3d\xde\x00", "a😀"},
		"mark and other bytes": {"\ufeffa\xe9", "a\xe9"},
		"binary":               {"\xe4\x00\x00\r\xff", "\xe4\x00\x00\r\xff"},
	} {
		if got, err := Read(save(t, c.saved)); err != nil || string(got) != c.want {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, c.want)
		}
	}
	// PowerShell writes UTF-16, and another tool appends a line of UTF-8.
	if _, err := Read(save(t, "\xff\xfea\x00\n\x00bc\n")); err == nil || !strings.Contains(err.Error(), "save it as UTF-8") {
		t.Errorf("mixed encodings: %v", err)
	}
	if _, err := Read(filepath.Join(t.TempDir(), "missing")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("missing file: %v", err)
	}
}

func save(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestExpandHome(t *testing.T) {
	home := filepath.Dir(save(t, "text"))
	t.Setenv("HOME", home)
	t.Chdir(t.TempDir())
	if err := os.MkdirAll("~/existing", 0o700); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]string{
		"": "", "a/~/b": "a/~/b", "~a": "~a", "~/a": home + "/a", "~/a/": home + "/a/", "~/existing": "~/existing",
	} {
		if got, err := ExpandHome(path); err != nil || got != want {
			t.Errorf("%q: got %q, %v; want %q", path, got, err, want)
		}
	}
	if got, err := Read("~/file"); err != nil || string(got) != "text" {
		t.Errorf("got %q, %v", got, err)
	}
	t.Setenv("HOME", "")
	if _, err := ExpandHome("~/a"); err == nil || !strings.Contains(err.Error(), "use an absolute path") {
		t.Errorf("without a home directory: %v", err)
	}
}
