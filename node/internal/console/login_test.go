package console

import (
	"net/http/httptest"
	"testing"
	"time"
)

func TestCookieIsSecureBehindAProxy(t *testing.T) {
	for origin, secure := range map[string]bool{"https://console.example.org": true, "http://localhost:8379": false, "": false} {
		r, w := httptest.NewRequest("POST", "/api/login", nil), httptest.NewRecorder()
		r.Header.Set("Origin", origin)
		new(Console).setCookie(w, r, "token", time.Hour)
		if got := w.Result().Cookies()[0].Secure; got != secure {
			t.Errorf("from %q, Secure is %v", origin, got)
		}
	}
}
