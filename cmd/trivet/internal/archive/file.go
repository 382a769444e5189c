package archive

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"time"

	"github.com/klauspost/compress/zstd"
)

const (
	magic      = "trivet archive"
	format     = 1
	maxHeader  = 256 << 10
	window     = 1 << 20 // of the compression
	timeLayout = "20060102T150405Z"
)

// A file is a base or a part, as its name describes it.
type file struct {
	time            int64 // Unix seconds
	named           int64 // the time in its name, if a correction has changed it
	cluster, stream string
	from, to        int64 // offsets, which are equal for a base
	keys, lasting   int64 // of a base's header

	base, gap, flush, purge bool
}

var fileName = regexp.MustCompile(`^(\d{8}T\d{6}Z)-(\w+)-(\w{40})-(\d{1,18})-(\d{1,18})(-gap)?(-flush)?(-purge)?(?:-(\d{1,18}))?\.(base|changes)$`)

func (f file) name() string {
	name := fmt.Sprintf("%s-%s-%s-%d", time.Unix(cmp.Or(f.named, f.time), 0).UTC().Format(timeLayout), f.cluster, f.stream, f.from)
	if f.lasting > 0 {
		return fmt.Sprintf("%s-%d-%d.base", name, f.keys, f.lasting)
	} else if f.base {
		return fmt.Sprintf("%s-%d.base", name, f.keys)
	}
	flag := func(set bool, text string) string {
		if set {
			return text
		}
		return ""
	}
	return fmt.Sprintf("%s-%d%s.changes", name, f.to, flag(f.gap, "-gap")+flag(f.flush, "-flush")+flag(f.purge, "-purge"))
}

func parseName(name string) (f file, ok bool) {
	m := fileName.FindStringSubmatch(name)
	if m == nil {
		return f, false
	}
	at, _ := time.Parse(timeLayout, m[1]) // an error shows below
	f = file{time: at.Unix(), cluster: m[2], stream: m[3], gap: m[6] != "", flush: m[7] != "", purge: m[8] != "", base: m[10] == "base"}
	f.from, _ = strconv.ParseInt(m[4], 10, 64)
	if f.to, _ = strconv.ParseInt(m[5], 10, 64); f.base {
		f.keys, f.to = f.to, f.from
		f.lasting, _ = strconv.ParseInt(m[9], 10, 64)
	}
	return f, f.name() == name && f.from <= f.to
}

type header struct {
	Name   string  `json:"name"`
	Events []Event `json:"events,omitempty"`
}

// An encoder writes one file at a time.
type encoder struct{ zstd *zstd.Encoder }

func newEncoder() encoder {
	z, _ := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(window)) // these are valid
	return encoder{z}
}

func (e encoder) write(w io.Writer, h header, content func(io.Writer) error) error {
	if _, err := w.Write(append([]byte(magic), format)); err != nil {
		return err
	}
	e.zstd.Reset(w)
	return cmp.Or(json.NewEncoder(e.zstd).Encode(h), content(e.zstd), e.zstd.Close())
}

// decode passes the content of a file to use, and then verifies the checksum.
func decode(r io.Reader, name string, use func(header, io.Reader) error) error {
	var start [len(magic) + 1]byte
	switch _, err := io.ReadFull(r, start[:]); {
	case err != nil:
		return err
	case string(start[:len(magic)]) != magic:
		return errors.New("it is not an archive file")
	case start[len(magic)] != format:
		return fmt.Errorf("it has format %d, which needs a newer trivet", start[len(magic)])
	}
	z, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(8*window))
	if err != nil {
		return err
	}
	defer z.Close()
	content := bufio.NewReaderSize(z, maxHeader)
	line, err := content.ReadSlice('\n')
	var h header
	if err = cmp.Or(err, json.Unmarshal(line, &h)); err != nil {
		return err
	}
	if h.Name != name {
		return fmt.Errorf("it was written as %.200q", h.Name)
	}
	if err := use(h, content); err != nil {
		return err
	}
	if _, err := content.ReadByte(); err != io.EOF {
		return cmp.Or(err, errors.New("it is longer than it should be"))
	}
	return nil
}
