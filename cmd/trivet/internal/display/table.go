package display

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"
)

// A Table is a listing for people to read.
type Table struct {
	Header      []string
	WideColumns int // how many of the last columns appear only in wide output
	rows        [][]string
}

// Add appends a row with one value for each column. The values may be users' text.
func (t *Table) Add(row ...any) {
	cells := make([]string, len(row))
	for i, cell := range row {
		cells[i] = Escape(fmt.Sprint(cell))
	}
	t.rows = append(t.rows, cells)
}

// Print writes the table with aligned columns. On a terminal, roles and states are coloured.
func (t Table) Print(out io.Writer, wide bool) error {
	columns := len(t.Header)
	if !wide {
		columns -= t.WideColumns
	}
	widths := make([]int, columns)
	all := append([][]string{t.Header}, t.rows...)
	for _, row := range all {
		for i := range widths {
			widths[i] = max(widths[i], utf8.RuneCountInString(row[i]))
		}
	}
	paint := colours(out)
	var b bytes.Buffer
	for _, row := range all {
		for i, cell := range row[:columns] {
			b.WriteString(paint(cell))
			if i < columns-1 {
				b.WriteString(strings.Repeat(" ", widths[i]-utf8.RuneCountInString(cell)+2))
			}
		}
		b.WriteByte('\n')
	}
	_, err := out.Write(b.Bytes())
	return err
}

// YesNo formats a boolean for a table.
func YesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}
