package model

import "testing"

func TestErrorPattern(t *testing.T) {
	for message, want := range map[string]string{
		"upstream returned 503":                  "upstream returned 503",
		"HTTP/1.1 502 for user 17":               "HTTP/#.# 502 for user #",
		"HTTPError: 404 Client Error: /item/404": "HTTPError: 404 Client Error: /item/#",
		"GET /orders/7: 429 Too Many Requests":   "GET /orders/#: 429 Too Many Requests",
		"status_code=500":                        "status_code=500",
		"exit status 2":                          "exit status 2",
		"[Errno 111] Connection refused":         "[Errno 111] Connection refused",
		"Timeout: order 404":                     "Timeout: order #",
		"timed out after 500 ms":                 "timed out after # ms",
		"query returned 500 rows":                "query returned # rows",
		"zip code 90210":                         "zip code #",
		"no job 0xdeadbeef\nsecond line":         "no job #",
	} {
		if got := errorPattern(message); got != want {
			t.Errorf("%q: got %q, want %q", message, got, want)
		}
	}
}
