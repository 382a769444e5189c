package backupstore

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v7"
	"github.com/minio/minio-go/v7"
)

const (
	// outagePatience is how long a request is repeated. minio's own attempts end after about five seconds.
	outagePatience = 5 * time.Minute
	maxRetryPause  = 10 * time.Second
)

// retry repeats a request for as long as an outage may last, and returns its last error.
func (s *s3Store) retry(ctx context.Context, request func() error) error {
	pauses := backoff.NewExponentialBackOff()
	pauses.MaxInterval = maxRetryPause
	var warning sync.Once
	warn := func(err error, _ time.Duration) {
		warning.Do(func() {
			fmt.Fprintf(os.Stderr, "Warning: the store is unavailable, so trivet tries again for %v: %v\n", outagePatience, err)
		})
	}
	attempt := func() (none struct{}, _ error) {
		err := request()
		if err == nil {
			s.reached.Store(true)
		} else if !s.mayPass(err) {
			return none, backoff.Permanent(err)
		}
		return none, err
	}
	_, err := backoff.Retry(ctx, attempt, backoff.WithBackOff(pauses), backoff.WithMaxElapsedTime(outagePatience), backoff.WithNotify(warn))
	if failure := backoff.AsRetryError(err); failure != nil {
		return failure.LastErr
	}
	return nil
}

// mayPass reports whether an error is likely to go away by itself. If the store has never answered, a network error
// more likely means a wrong address.
func (s *s3Store) mayPass(err error) bool {
	if isUnavailable(err) {
		return true
	}
	if isRefusal(err) {
		return s.sources.overdue.Load()
	}
	return s.reached.Load() && errors.As(err, new(net.Error))
}

// isUnavailable reports whether the store has answered that it is overloaded or broken.
func isUnavailable(err error) bool {
	response := minio.ToErrorResponse(err)
	switch status := response.StatusCode; status {
	case http.StatusRequestTimeout, http.StatusTooManyRequests:
		return true
	case http.StatusNotImplemented, http.StatusInsufficientStorage:
		return false
	default: // S3 may send these two with status 200, after it has begun to complete an upload
		return status >= http.StatusInternalServerError || response.Code == "InternalError" || response.Code == "SlowDown"
	}
}

// isRefusal reports whether the store may have rejected the credentials. Stores differ in how they do that.
func isRefusal(err error) bool {
	status := minio.ToErrorResponse(err).StatusCode
	return status == http.StatusBadRequest || status == http.StatusUnauthorized || status == http.StatusForbidden
}
