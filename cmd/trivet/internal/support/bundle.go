package support

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/cmd/trivet/internal/doctor"
)

// A Bundle maps file names to their contents.
type Bundle map[string]string

// Collect gathers the doctor's findings, and each node's status, INFO, CONFIG and metrics.
// version is that of this binary.
func Collect(ctx context.Context, c *admin.Client, version string) (Bundle, error) {
	findings, err := doctor.Examine(ctx, c)
	if err != nil {
		return nil, err
	}
	maskFindings(findings)
	var report strings.Builder
	if err := doctor.Print(&report, display.Format{Encoding: display.AsTable}, findings); err != nil {
		return nil, err
	}
	s, ofNodes, err := admin.EachMember(ctx, c, collectNode)
	if err != nil {
		return nil, err
	}
	files := Bundle{"doctor.txt": report.String(), "client.txt": "trivet " + version + "\n"}
	for i, m := range s.Members {
		for name, text := range ofNodes[i] {
			files[m.Name+"/"+name] = text
		}
	}
	return files, nil
}

// infoSections leaves out errorstats, because scripts choose the first words of their errors
// and could put data there.
var infoSections = []string{"server", "clients", "memory", "persistence", "stats", "replication", "cpu", "commandstats", "latencystats", "keyspace", "raft"}

// collectNode returns one node's files. errors.txt lists those that could not be fetched.
func collectNode(ctx context.Context, n admin.Member) Bundle {
	files := Bundle{}
	var errs []error
	keep := func(name, text string, err error) {
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", name, maskError(err)))
			return
		}
		files[name] = text
	}
	ctx, cancel := context.WithTimeout(ctx, 2*admin.MemberTimeout)
	defer cancel()
	status, err := n.Client.Do(ctx, "RAFT", "STATUS").Text()
	if err == nil {
		status, err = maskStatus(status)
	}
	keep("status.json", status, err)
	info, err := n.Client.Info(ctx, infoSections...).Result()
	keep("info.txt", maskInfo(info), err)
	config, err := n.Client.ConfigGet(ctx, "*").Result()
	var lines strings.Builder
	for _, name := range slices.Sorted(maps.Keys(config)) {
		if name != "requirepass" {
			fmt.Fprintf(&lines, "%s %s\n", name, maskSetting(name, config[name]))
		}
	}
	keep("config.txt", lines.String(), err)
	metrics, err := n.Metrics(ctx)
	keep("metrics.txt", maskMetrics(metrics), err)
	if err := errors.Join(errs...); err != nil {
		files["errors.txt"] = err.Error() + "\n"
	}
	return files
}

// WriteArchive writes the bundle as a gzipped tar archive, with all files under dir.
func (b Bundle) WriteArchive(to io.Writer, dir string) error {
	zipped := gzip.NewWriter(to)
	archive := tar.NewWriter(zipped)
	for _, name := range slices.Sorted(maps.Keys(b)) {
		head := &tar.Header{Name: dir + "/" + name, Mode: 0o600, Size: int64(len(b[name])), ModTime: time.Now()}
		if err := archive.WriteHeader(head); err != nil {
			return err
		}
		if _, err := io.WriteString(archive, b[name]); err != nil {
			return err
		}
	}
	return errors.Join(archive.Close(), zipped.Close())
}
