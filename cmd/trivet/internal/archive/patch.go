package archive

import (
	"bufio"
	"cmp"
	"io"
	"os"
	"strconv"

	"github.com/trivetdb/trivet/node/backup"
	"github.com/trivetdb/trivet/resp"
)

// A Patch is a temporary file of commands for data that are not open yet.
type Patch struct {
	file   *os.File
	w      *bufio.Writer
	pieces []int // sizes of runs of whole commands
}

// NewPatch creates the file in workDir, or for "" in the system's directory.
func NewPatch(workDir string) (*Patch, error) {
	file, err := os.CreateTemp(workDir, ".trivet-restore-")
	if err != nil {
		return nil, err
	}
	return &Patch{file, bufio.NewWriter(file), []int{0}}, nil
}

// Add appends a command. ApplyTo reports any error.
func (p *Patch) Add(db int, command []string) {
	if p.pieces[len(p.pieces)-1] >= applySize {
		p.pieces = append(p.pieces, 0)
	}
	for _, words := range [][]string{{"SELECT", strconv.Itoa(db)}, command} {
		n, _ := p.w.Write(resp.Strs(words...).Append(p.w.AvailableBuffer(), resp.RESP2))
		p.pieces[len(p.pieces)-1] += n
	}
}

// ApplyTo runs the commands.
func (p *Patch) ApplyTo(data backup.Data) error {
	flushed := p.w.Flush()
	_, err := p.file.Seek(0, io.SeekStart)
	err = cmp.Or(flushed, err)
	for i := 0; i < len(p.pieces) && err == nil; i++ {
		piece := make([]byte, p.pieces[i])
		if _, err = io.ReadFull(p.file, piece); err == nil {
			err = data.Apply(piece)
		}
	}
	return err
}

// Close removes the file.
func (p *Patch) Close() error { return cmp.Or(p.file.Close(), os.Remove(p.file.Name())) }
