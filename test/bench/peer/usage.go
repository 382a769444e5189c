package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// Written returns the bytes that the process has sent to storage since it last started.
func (p *Process) Written() (int64, error) {
	n, err := count(fmt.Sprintf("/proc/%d/io", p.cmd.Process.Pid), "write_bytes")
	return int64(n), err
}

// Read returns the bytes that the process has fetched from storage since it last started.
func (p *Process) Read() (int64, error) {
	n, err := count(fmt.Sprintf("/proc/%d/io", p.cmd.Process.Pid), "read_bytes")
	return int64(n), err
}

// Metric returns a metric without labels of trivet's i-th node.
func (s *Server) Metric(ctx context.Context, i int, name string) (float64, error) {
	text, err := get(ctx, "http://"+s.HTTP[i]+"/metrics")
	if err != nil {
		return 0, err
	}
	_, rest, found := strings.Cut(text, "\n"+name+" ")
	if !found {
		return 0, fmt.Errorf("there is no metric %s", name)
	}
	number, _, _ := strings.Cut(rest, "\n")
	return strconv.ParseFloat(number, 64)
}

func get(ctx context.Context, url string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, "GET", url, nil)
	if err != nil {
		return "", err
	}
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	return string(body), err
}

// DiskUsage returns the bytes allocated to the files in the process's directory.
func (p *Process) DiskUsage() (sum int64, err error) {
	err = filepath.WalkDir(p.Dir, func(_ string, entry fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil {
			info, err = entry.Info()
		}
		if errors.Is(err, fs.ErrNotExist) { // the process has just deleted it
			return nil
		}
		if err == nil {
			sum += info.Sys().(*syscall.Stat_t).Blocks * 512
		}
		return err
	})
	return sum, err
}

// LiveHeap makes trivet's i-th node collect its garbage, and returns the bytes that remain.
func (s *Server) LiveHeap(ctx context.Context, i int) (_ int64, err error) {
	var profile string
	for range 2 { // a sync.Pool survives one collection
		if profile, err = get(ctx, "http://"+s.Profiles[i]+"/debug/pprof/heap?gc=1&debug=1"); err != nil {
			return 0, err
		}
	}
	_, rest, found := strings.Cut(profile, "\n# HeapAlloc = ")
	if !found {
		return 0, fmt.Errorf("the heap profile has no HeapAlloc: %.200q", profile)
	}
	number, _, _ := strings.Cut(rest, "\n")
	return strconv.ParseInt(number, 10, 64)
}
