package backupstore

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// TestOutage has the store fail for two minutes from each request of a backup on.
func TestOutage(t *testing.T) {
	const requests = 4 // begin, two parts, complete
	content := bytes.Repeat([]byte("0123456"), s3PartSize/7+100)
	for first := range requests {
		for _, status := range []int{http.StatusServiceUnavailable, unreachable} {
			m, to := newMockCloud(t, "http://store.example", keys...)
			m.direct = true
			synctest.Test(t, func(t *testing.T) {
				var began time.Time
				seen := 0
				m.outage = func() int {
					if seen++; seen == first+1 {
						began = time.Now()
					}
					if time.Since(began) < 2*time.Minute {
						return status
					}
					return 0
				}
				err := saveBytes(t.Context(), to, content)
				if first == 0 && status == unreachable { // the address may be wrong
					if err == nil || time.Since(began) > time.Minute {
						t.Errorf("a store that has never answered: %v after %v", err, time.Since(began))
					}
				} else if err != nil || began.IsZero() || !bytes.Equal(m.object, content) {
					t.Errorf("status %d from request %d on: %d bytes stored: %v", status, first, len(m.object), err)
				}
			})
		}
	}
}

// TestEndlessOutage gives up, and blames no permission for the parts that stay.
func TestEndlessOutage(t *testing.T) {
	m, to := newMockCloud(t, "http://store.example", keys...)
	m.direct = true
	m.refuse = func(*http.Request) int {
		if m.open {
			return http.StatusServiceUnavailable
		}
		return 0
	}
	synctest.Test(t, func(t *testing.T) {
		text := fmt.Sprint(saveBytes(t.Context(), to, nil))
		if !strings.Contains(text, "lifecycle rule") || strings.Contains(text, "AbortMultipartUpload") {
			t.Error(text)
		}
	})
}

// TestFailedRenewal has a role's endpoint fail during an upload: while the credentials are still valid, and beyond that.
func TestFailedRenewal(t *testing.T) {
	const life = time.Hour
	for _, c := range []struct{ pause, failsUntil time.Duration }{{life - 10*time.Minute, 2 * life}, {life + time.Minute, life + 3*time.Minute}} {
		m, to := newMockCloud(t, "http://store.example", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI=/role")
		m.direct = true
		synctest.Test(t, func(t *testing.T) {
			began, failures := time.Now(), 0
			var expiry time.Time
			m.role = func(w http.ResponseWriter, _ *http.Request) {
				if !expiry.IsZero() && time.Since(began) < c.failsUntil {
					failures++
					w.WriteHeader(http.StatusInternalServerError)
					return
				}
				expiry = time.Now().Add(life)
				fmt.Fprintf(w, `{"AccessKeyId": "key", "SecretAccessKey": "secret", "Token": "t", "Expiration": %q}`, expiry.Format(time.RFC3339))
			}
			m.refuse = func(*http.Request) int {
				if time.Now().After(expiry) {
					return http.StatusForbidden
				}
				return 0
			}
			err := Destination{to}.Save(t.Context(), unknownSize, func(w io.Writer) error {
				time.Sleep(c.pause)
				_, err := io.WriteString(w, "jobs")
				return err
			})
			if err != nil || failures == 0 || string(m.object) != "jobs" {
				t.Errorf("%+v: %q stored after %d failed renewals: %v", c, m.object, failures, err)
			}
		})
	}
}
