package input

import "testing"

func TestRedact(t *testing.T) {
	for text, want := range map[string]string{
		`addr "redis://joe:a b/c@d@host:1": no`: `addr "redis://joe:xxxxx@host:1": no`,
		"redis://pw@host\nredis://:pw@host":     "redis://xxxxx@host\nredis://:xxxxx@host",
		"redis://host?db=1&password=pw&a=b":     "redis://host?db=1&password=xxxxx&a=b",
		"s3://bucket/a@b: denied for joe@host":  "s3://bucket/a@b: denied for joe@host",
		"http://host:1/metrics: 404":            "http://host:1/metrics: 404",
		"use redis://:PASSWORD@host:port":       "use redis://:PASSWORD@host:port",
	} {
		if got := Redact(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
