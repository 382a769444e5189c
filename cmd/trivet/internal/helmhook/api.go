package helmhook

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/trivetdb/trivet/node/kubernetes"
)

const (
	appsAPI = "/apis/apps/v1"
	coreAPI = "/api/v1"
)

// A call to the API server is retried for retryTimeout, with pauses that double up to maxRetryPause.
const (
	retryTimeout    = time.Minute
	firstRetryPause = 50 * time.Millisecond
	maxRetryPause   = 4 * time.Second
)

// call is [kubernetes.Pods.Call] with retries after network errors, throttling and server errors.
// A failed attempt may have taken effect, so callers accept that an object they create exists, and
// that one they delete does not.
func (r *Release) call(ctx context.Context, method, api, resource, name string, body, reply any) error {
	end := time.Now().Add(retryTimeout)
	for pause := firstRetryPause; ; pause = min(2*pause, maxRetryPause) {
		err := r.API.Call(ctx, method, api, resource, name, body, reply)
		if err == nil || !isTransient(err) || time.Now().After(end) || sleep(ctx, pause) != nil {
			return err
		}
	}
}

// get returns an object, or nil if it does not exist.
func get[T any](ctx context.Context, r *Release, api, resource, name string) (*T, error) {
	object := new(T)
	err := r.call(ctx, http.MethodGet, api, resource, name, nil, object)
	if isStatus(err, http.StatusNotFound) {
		return nil, nil
	}
	return object, err
}

// metadata has the fields that the hooks use of what all objects have in common.
type metadata struct {
	UID             string            `json:"uid"`
	ResourceVersion string            `json:"resourceVersion"`
	Generation      int64             `json:"generation"`
	Labels          map[string]string `json:"labels"`
	Annotations     map[string]string `json:"annotations"`

	DeletionTimestamp          string `json:"deletionTimestamp"`
	DeletionGracePeriodSeconds int64  `json:"deletionGracePeriodSeconds"`
}

// annotate sets annotations of an object.
func (r *Release) annotate(ctx context.Context, api, resource, name string, annotations map[string]string) error {
	return r.call(ctx, http.MethodPatch, api, resource, name, map[string]any{"metadata": map[string]any{"annotations": annotations}}, nil)
}

func isTransient(err error) bool {
	var refused *kubernetes.StatusError
	return !errors.As(err, &refused) || refused.Code == http.StatusTooManyRequests || refused.Code >= http.StatusInternalServerError
}

// isStatus reports whether err is a response of the API server with this HTTP status.
func isStatus(err error, code int) bool {
	var refused *kubernetes.StatusError
	return errors.As(err, &refused) && refused.Code == code
}

// isDenied reports whether err says that the service account lacks a permission, or is gone.
func isDenied(err error) bool {
	return isStatus(err, http.StatusUnauthorized) || isStatus(err, http.StatusForbidden)
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
