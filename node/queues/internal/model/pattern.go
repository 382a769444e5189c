package model

import (
	"net/http"
	"regexp"
	"strconv"
	"strings"
)

var (
	// variable matches what differs between errors of the same cause: UUIDs, hexadecimal IDs and numbers.
	variable = regexp.MustCompile(`(?i)[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}|\b0x[0-9a-f]+|\b[0-9a-f]{8,}\b|\d+`)

	// namesCode matches the end of a text that any status code may follow, and namesResponse one that an HTTP error may.
	namesCode     = regexp.MustCompile(`(?i)(?:http(?:/[\d.]+ )?|status|code|errno)[ :="'(\[]*$`)
	namesResponse = regexp.MustCompile(`(?i)(?:^|error|exception|returned|responded|response|replied|answered|received|got|with)(?: an?)?[ :=(\[]*$`)
	// unit matches the start of a text that makes the number before it an amount.
	unit = regexp.MustCompile(`(?i)^(?:[.,]\d|\w| ?%| (?:[mµn]?s|sec|seconds|[kmg]i?b|bytes|rows|items|records|results|of)\b)`)
)

// maxPattern is how many bytes of an error decide its group.
const maxPattern = 300

// errorPattern returns the first line of an error, with # for its numbers and IDs. Status codes stay, because 404 and
// 503 are not the same cause.
func errorPattern(message string) string {
	line, _, _ := strings.Cut(strings.TrimSpace(message), "\n")
	line = line[:min(len(line), 4*maxPattern)]
	var pattern strings.Builder
	copied := 0
	for _, at := range variable.FindAllStringIndex(line, -1) {
		if !isStatusCode(line[:at[0]], line[at[0]:at[1]], line[at[1]:]) {
			pattern.WriteString(line[copied:at[0]] + "#")
			copied = at[1]
		}
	}
	line = pattern.String() + line[copied:]
	return strings.ToValidUTF8(strings.TrimSpace(line[:min(len(line), maxPattern)]), "\ufffd")
}

// isStatusCode judges a number by the text around it, since "order 404" names no cause.
func isStatusCode(before, number, after string) bool {
	const context = 24 // bytes, which is more than any word that counts
	code, err := strconv.Atoi(number)
	if err != nil || len(number) > 3 || unit.MatchString(after) {
		return false
	}
	before = before[max(len(before)-context, 0):]
	if namesCode.MatchString(before) {
		return true
	}
	reason := http.StatusText(code)
	if code < http.StatusBadRequest || reason == "" {
		return false
	}
	return namesResponse.MatchString(before) || strings.HasPrefix(strings.TrimLeft(after, " :("), reason)
}
