package acl

import (
	"slices"
	"strings"
)

// absentCategories are the categories of Redis 8.8 and its bundled modules that have no command
// here. Clients may name them, so that rules from a Redis work unchanged. Such a rule has no
// effect and never reaches the log, where older versions would reject it.
var absentCategories = []string{"array", "bloom", "cms", "cuckoo", "json", "search", "tdigest", "timeseries", "topk"}

// namesAbsentCategory reports whether a rule allows or denies one of absentCategories.
func namesAbsentCategory(rule string) bool {
	return (strings.HasPrefix(rule, "+@") || strings.HasPrefix(rule, "-@")) && slices.Contains(absentCategories, strings.ToLower(rule[2:]))
}

// withoutAbsentCategories returns a copy of valid rules without those about absentCategories.
func withoutAbsentCategories(rules []string) []string {
	merged, err := merge(rules)
	if err != "" {
		return slices.Clone(rules)
	}
	kept := slices.DeleteFunc(merged, namesAbsentCategory)
	for i, rule := range kept {
		if !strings.HasPrefix(rule, "(") {
			continue
		}
		if inner := words(rule[1 : len(rule)-1]); slices.ContainsFunc(inner, namesAbsentCategory) {
			kept[i] = "(" + strings.Join(slices.DeleteFunc(inner, namesAbsentCategory), " ") + ")"
		}
	}
	return kept
}
