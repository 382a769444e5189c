package support

import "testing"

// A value with one name and one number looks like a field of INFO.
func TestSettingWithOneName(t *testing.T) {
	for value, want := range map[string]string{"mail=5": withheld, "mail=5,sms=6": withheld, "1024": "1024", "-1": "-1", "": ""} {
		if got := maskSetting("queue-limits", value); got != want {
			t.Errorf("%q becomes %q", value, got)
		}
	}
}
