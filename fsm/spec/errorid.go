package spec

import (
	"errors"
	"fmt"
	"strings"

	"github.com/trivetdb/trivet/resp"
)

// An ErrorID names one of trivet's own errors, as in ErrorID("disk-full"). The identifiers are listed in
// errortexts.go. The methods panic on any other, so write it as a literal, which test/arch checks.
type ErrorID string

// variable stands for a part of a text that varies.
const variable = "…"

// Reply returns the error, with its variable parts filled in.
func (id ErrorID) Reply(parts ...any) resp.Value { return resp.Err(fill(id.template(), parts)) }

// Text is like Reply, but returns only the sentence, without a code such as ERR.
func (id ErrorID) Text(parts ...any) string { return fill(withoutCode(id.template()), parts) }

// Matches reports whether a failure is this error. The failure is a resp.Value, or an error that has or wraps the text
// of a reply, with or without its code. Text may follow, as when a script adds its position.
func (id ErrorID) Matches(failure any) bool { return id.Parts(failure) != nil }

// Parts returns the variable parts of a failure that matches, and nil for any other.
func (id ErrorID) Parts(failure any) (parts []string) {
	for text := id.template(); text != ""; text = errorTexts[id] {
		if v, ok := failure.(resp.Value); ok && v.IsError() {
			parts = scan(text, v.Str)
		} else if err, ok := failure.(error); ok {
			parts = scanError(text, err)
		}
		if parts != nil {
			break
		}
		id += "+"
	}
	return parts
}

func (id ErrorID) template() string {
	text, ok := errorTexts[id]
	if !ok {
		panic("no error has the identifier " + string(id))
	}
	return text
}

func withoutCode(text string) string {
	if code, rest, _ := strings.Cut(text, " "); code != "" && strings.Trim(code, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") == "" {
		return rest
	}
	return text
}

func fill(template string, parts []any) (text string) {
	for _, part := range parts {
		before, after, _ := strings.Cut(template, variable)
		text, template = text+before+fmt.Sprint(part), after
	}
	return text + template
}

// scan is the inverse of fill. It returns nil unless text begins with an instance of the template.
func scan(template, text string) []string {
	fixed, template, more := strings.Cut(template, variable)
	text, ok := strings.CutPrefix(text, fixed)
	parts := []string{}
	for ok && more {
		part := text
		if fixed, template, more = strings.Cut(template, variable); fixed != "" {
			part, text, ok = strings.Cut(text, fixed)
		}
		parts = append(parts, part)
	}
	if !ok {
		return nil
	}
	return parts
}

// scanError looks at the innermost error first, which has no other text before the reply's.
func scanError(template string, err error) []string {
	if err == nil {
		return nil
	}
	if parts := scanError(template, errors.Unwrap(err)); parts != nil {
		return parts
	}
	if parts := scan(template, err.Error()); parts != nil {
		return parts
	}
	return scan(withoutCode(template), err.Error())
}
