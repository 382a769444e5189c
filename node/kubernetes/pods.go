package kubernetes

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

// Label is the key of the label. Its values are leader and follower.
const Label = "trivet.dev/role"

// Directory is where a pod has its service account.
const Directory = "/var/run/secrets/kubernetes.io/serviceaccount"

const (
	// callTime bounds a call to the API server. Admission webhooks may take 30 s.
	callTime = 35 * time.Second
	// labelTime bounds the setting of a label, which is soon out of date.
	labelTime = 3 * time.Second
)

// Pods are those of this pod's namespace. All methods may be called from many
// goroutines.
type Pods struct {
	server string // https://host:port
	dir    string // of the service account; its files are read for each call, as they are renewed

	mu     sync.Mutex
	ca     []byte // that client trusts
	client *http.Client
}

// InPod returns the pods in the namespace of this process's pod, whose service account is
// in dir. The error says what is missing.
func InPod(dir string) (*Pods, error) {
	host, port := os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT")
	var errHost error
	if host == "" || port == "" {
		errHost = errors.New("KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT are not set: not running in a pod")
	}
	p := &Pods{server: "https://" + net.JoinHostPort(host, port), dir: dir}
	_, errToken := p.read("token")
	_, errNamespace := p.read("namespace")
	_, errCA := p.connect()
	if err := errors.Join(errHost, errToken, errNamespace, errCA); err != nil {
		return nil, fmt.Errorf("labels of pods: %w", err)
	}
	return p, nil
}

// read returns a file of the service account.
func (p *Pods) read(name string) (string, error) {
	b, err := os.ReadFile(filepath.Join(p.dir, name))
	if err != nil {
		return "", fmt.Errorf("service account: %w; is automountServiceAccountToken set?", err)
	}
	return strings.TrimSpace(string(b)), nil
}

// connect returns a client that trusts the cluster's current authority.
func (p *Pods) connect() (*http.Client, error) {
	ca, err := p.read("ca.crt")
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.client != nil && string(p.ca) == ca {
		return p.client, nil
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM([]byte(ca)) {
		return nil, fmt.Errorf("service account: no certificate in %s", filepath.Join(p.dir, "ca.crt"))
	}
	if p.client != nil {
		p.client.CloseIdleConnections()
	}
	p.ca = []byte(ca)
	p.client = &http.Client{
		Timeout: callTime,
		Transport: &http.Transport{
			TLSClientConfig: &tls.Config{RootCAs: pool}, ForceAttemptHTTP2: true, IdleConnTimeout: time.Minute,
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return p.client, nil
}

// Label sets the label of a pod. A pod that does not exist is no error. If the label is
// right already, the API server writes nothing.
func (p *Pods) Label(ctx context.Context, pod string, leads bool) error {
	role := "follower"
	if leads {
		role = "leader"
	}
	ctx, cancel := context.WithTimeout(ctx, labelTime)
	defer cancel()
	// A merge patch changes the label alone, so it needs no right but to patch pods.
	change := map[string]any{"metadata": map[string]any{"labels": map[string]string{Label: role}}}
	err := p.Call(ctx, http.MethodPatch, "/api/v1", "pods", pod, change, nil)
	var fault *StatusError
	switch {
	case err == nil, errors.As(err, &fault) && fault.Code == http.StatusNotFound:
		return nil
	case errors.As(err, &fault) && fault.Code == http.StatusForbidden:
		err = fmt.Errorf("%w; a Role must allow patch on pods", err)
	}
	return fmt.Errorf("label pod %s: %w", pod, err)
}

// A StatusError is what the API server answers to a request that it refuses.
type StatusError struct {
	Code int
	// TokenExpired tells a 401 for an outdated token from one for a deleted service account.
	TokenExpired bool
	message      string
}

// Error implements error.
func (e *StatusError) Error() string { return e.message }

// Call sends a request for an object of this pod's namespace, and decodes the answer into
// reply, unless that is nil. Api is "/api/v1" or "/apis/GROUP/VERSION"; a PATCH is a merge patch.
func (p *Pods) Call(ctx context.Context, method, api, resource, name string, body, reply any) error {
	client, err := p.connect()
	if err != nil {
		return err
	}
	token, err := p.read("token")
	if err != nil {
		return err
	}
	namespace, err := p.read("namespace")
	if err != nil {
		return err
	}
	text, err := json.Marshal(body)
	if err != nil {
		return err
	}
	at, err := url.JoinPath(p.server, api, "namespaces", namespace, resource, name)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, method, at+"?fieldManager=trivet", bytes.NewReader(text))
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+token)
	req.Header.Set("Content-Type", "application/json")
	if method == http.MethodPatch {
		req.Header.Set("Content-Type", "application/merge-patch+json")
	}
	req.Header.Set("Accept", "application/json")
	req.Header.Set("User-Agent", "trivet")
	answer, err := client.Do(req)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	text, err = io.ReadAll(io.LimitReader(answer.Body, 4<<20)) // all of it, to reuse the connection
	switch {
	case answer.StatusCode >= 300:
		return &StatusError{answer.StatusCode, answer.StatusCode == http.StatusUnauthorized && expired(token), message(answer.Status, text)}
	case err != nil || reply == nil:
		return err
	}
	return json.Unmarshal(text, reply)
}

// message returns an error of the API server in one line.
func message(status string, body []byte) string {
	var said struct {
		Message string `json:"message"`
	}
	if json.Unmarshal(body, &said) != nil || said.Message == "" {
		return status
	}
	return status + ": " + strings.Join(strings.Fields(said.Message), " ")
}
