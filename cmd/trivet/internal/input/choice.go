package input

import (
	"slices"
	"strings"
)

// Bool parses a boolean in any of its usual spellings.
func Bool(text string) (value, ok bool) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "true", "t", "yes", "y", "on", "1":
		return true, true
	case "false", "f", "no", "n", "off", "0":
		return false, true
	}
	return false, false
}

// Choice returns the choice that text spells, or else text itself. Case does not matter, and any
// boolean stands for the choices yes and no.
func Choice(text string, choices ...string) string {
	word := strings.ToLower(strings.TrimSpace(text))
	if value, ok := Bool(word); ok && slices.Contains(choices, "yes") {
		word = "no"
		if value {
			word = "yes"
		}
	}
	if slices.Contains(choices, word) {
		return word
	}
	return text
}
