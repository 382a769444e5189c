package kubernetes

import (
	"encoding/base64"
	"encoding/json"
	"strings"
	"time"
)

// clockSkew is how far this machine's clock may be behind the API server's.
const clockSkew = time.Minute

// expired reports whether a token is a JWT whose time is up, or may be by the API server's clock.
func expired(token string) bool {
	parts := strings.Split(token, ".")
	if len(parts) != 3 {
		return false
	}
	var claims struct {
		Expiry int64 `json:"exp"`
	}
	text, err := base64.RawURLEncoding.DecodeString(parts[1])
	if err != nil || json.Unmarshal(text, &claims) != nil || claims.Expiry == 0 {
		return false
	}
	return time.Until(time.Unix(claims.Expiry, 0)) < clockSkew
}
