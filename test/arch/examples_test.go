package arch

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// necessary has the settings that docs/clients.md calls necessary. An example that matches
// the first pattern must match the second.
var necessary = [][2]string{
	{`RedisHuey\(|# huey`, `socket_timeout=None`},
	{`RedisHuey\(.*(host|url)=|\.from_url\(`, `retry=`},
	{`rq worker`, `--connection-class`},
	{`Celery\(|(?i:broker_url) ?=`, `(?i)broker_connection_max_retries"?( ?= ?None|: null)`},
	{`Celery\(|(?i:broker_url) =`, `(?i)redis_retry_on_timeout ?= ?True`},
	{`(?i)visibility_timeout`, `(?i)visibility_timeout\W+(3600|86400)\b`}, // no less than the library's default
	{`pip install.*celery`, `celery==5\.5\.3 kombu==5\.5\.4 redis==6\.4\.0`},
	{`new IORedis`, `maxRetriesPerRequest: null`},
	{`new Queue\(`, `attempts`},
	{`(ListQueue|RedisStream)Broker\(`, `socket_timeout=None`},
}

// codeBlock matches a fenced or an indented block of Markdown.
var codeBlock = regexp.MustCompile("(?s)```.*?```|\n(\n+ {4}[^\n]*)+")

// TestExampleSettings fails if code that users copy lacks a necessary setting. TestExamples in
// test/libraries runs the examples that are whole programs.
func TestExampleSettings(t *testing.T) {
	pages, err := filepath.Glob(filepath.Join(root, "docs", "*.md"))
	if err != nil {
		t.Fatal(err)
	}
	notes := filepath.Join(root, "helm", "trivet", "templates", "NOTES.txt")
	examples := map[string][]string{notes: {read(t, notes)}}
	for _, page := range append(pages, filepath.Join(root, "README.md"), filepath.Join(root, "helm", "trivet", "README.md")) {
		examples[page] = codeBlock.FindAllString(read(t, page), -1)
	}
	for _, rule := range necessary {
		uses, needs, checked := regexp.MustCompile(rule[0]), regexp.MustCompile(rule[1]), 0
		for page, blocks := range examples {
			for _, code := range blocks {
				if !uses.MatchString(code) {
					continue
				}
				checked++
				if !needs.MatchString(code) {
					t.Errorf("%s: the example with %s lacks %s", page, strings.TrimSpace(uses.FindString(code)), needs)
				}
			}
		}
		if checked == 0 {
			t.Errorf("no example matches %s", uses)
		}
	}
}
