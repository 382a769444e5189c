package textfile

import (
	"strings"
	"testing"
)

func TestIsVariable(t *testing.T) {
	for _, text := range []string{
		"${QUEUE_PASSWORD}", "${pw}", "${PW:-secret}", "${PW:?}", "$PASSWORD", "$(PASSWORD)", "$(cat /run/pw)", "%PASSWORD%",
		"{{ .Values.password }}", "${{ secrets.PW }}", "prod-${PASSWORD}",
	} {
		if !IsVariable(text) {
			t.Errorf("%s is not a variable", text)
		}
	}
	for _, text := range []string{"", "$", "$ecret", "pa$$WORD", "$2y$10$ABC", "a${b}c", "100%", "%41%42", "{x}", "$(", "$Tr0ng"} {
		if IsVariable(text) {
			t.Errorf("%s is a variable", text)
		}
	}
}

func TestCheckComplete(t *testing.T) {
	const whole = "user a on >pw +@all -@dangerous\nuser b off\n"
	for n := range len(whole) + 1 {
		atLineEnd := n == 0 || whole[n-1] == '\n' || whole[n] == '\n'
		if err := CheckComplete("f", whole, whole[:n]); (err == nil) != atLineEnd || err != nil && strings.Contains(err.Error(), "pw") {
			t.Errorf("%q: %v", whole[:n], err)
		}
	}
	for _, edit := range [][2]string{{"old\nnew", "old"}, {"secret1\n", "secret\n"}, {"user a on +get +set", "user a on +get"}, {"pw \n", "pw"}, {"", "pw"}} {
		if err := CheckComplete("f", edit[0], edit[1]); err != nil {
			t.Errorf("%q: %v", edit, err)
		}
	}
	if CheckComplete("f", "secret", "sec") == nil {
		t.Error("half a password passes")
	}
}
