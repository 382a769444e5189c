package console

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/trivetdb/trivet/fsm/spec"
	"github.com/trivetdb/trivet/resp"
)

// download sends the reply to one read as a file. It holds none of it in memory, so it has no limit on the size.
func (c *Console) download(w http.ResponseWriter, r *http.Request, cl *client) {
	var request struct {
		DB      int
		Command []word
	}
	if !decode(w, r, &request) {
		return
	}
	args := texts(request.Command)
	words := bytesOf(args)
	if row := find(words); row == nil || row.Flags&spec.Read == 0 || audited(row) || unavailable(words).IsError() {
		fail(w, http.StatusBadRequest, "a download takes one command that only reads, such as GET")
		return
	}
	if !cl.selectDB(w, r, request.DB) {
		return
	}
	conn := cl.conn.Conn
	defer context.AfterFunc(r.Context(), func() { conn.Close() })()
	go func() { _, _ = conn.Write(resp.Strs(args...).Append(nil, resp.RESP2)) }() // a failure ends the read, too

	in := bufio.NewReader(conn)
	first, err := readHeader(in)
	switch {
	case err != nil:
		fail(w, http.StatusServiceUnavailable, "the node has closed the connection")
	case first[0] == '-':
		answerResult(w, nil, errors.New(first[1:]))
	case first == "_" || first == "*0":
		fail(w, http.StatusNotFound, "this value no longer exists")
	default:
		w.Header().Set("Content-Type", "application/octet-stream")
		w.Header().Set("Cache-Control", "no-store")
		if copyReply(w, in, first) != nil {
			panic(http.ErrAbortHandler) // so that the browser does not keep part of it as the whole
		}
	}
}

// readHeader returns the line that starts a value of RESP3.
func readHeader(in *bufio.Reader) (string, error) {
	line, err := in.ReadString('\n')
	return strings.TrimSuffix(line, "\r\n"), err
}

// copyReply writes the bytes of a string. For a list or map, it writes those of its elements, with newlines between them.
func copyReply(w io.Writer, in *bufio.Reader, header string) error {
	kind, rest := header[0], header[1:]
	n, _ := strconv.ParseInt(rest, 10, 64) // only the kinds that have a length use it
	switch kind {
	case '$', '=':
		if _, err := io.CopyN(w, in, n); err != nil {
			return err
		}
		_, err := in.Discard(len("\r\n"))
		return err
	case '*', '~':
		return copyElements(w, in, n)
	case '%':
		return copyElements(w, in, 2*n)
	}
	_, err := io.WriteString(w, rest)
	return err
}

func copyElements(w io.Writer, in *bufio.Reader, n int64) error {
	for i := range n {
		if i > 0 {
			if _, err := io.WriteString(w, "\n"); err != nil {
				return err
			}
		}
		header, err := readHeader(in)
		if err != nil {
			return err
		}
		if err := copyReply(w, in, header); err != nil {
			return err
		}
	}
	return nil
}
