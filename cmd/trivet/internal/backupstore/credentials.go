package backupstore

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"slices"
	"sync"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// credentialSources remembers why sources of credentials failed. minio's chain drops their errors and
// falls back to anonymous requests. That suits a public bucket, but leaves a refusal unexplained.
type credentialSources struct {
	mu       sync.Mutex
	failures map[string]error // by source, of its last attempt
}

// chain returns the credentials of the first source that has any.
func (c *credentialSources) chain(role *credentials.IAM) *credentials.Credentials {
	return credentials.NewChainCredentials([]credentials.Provider{
		source{&credentials.EnvAWS{}, "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY", c},
		source{&profile{}, "the AWS profile", c},
		source{role, "the IAM role", c},
	})
}

func (c *credentialSources) record(name string, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.failures == nil {
		c.failures = map[string]error{}
	}
	c.failures[name] = err
}

// explain adds the sources' errors to an error of the store, if that is a refusal. Stores differ in
// how they refuse an anonymous request: 400, 401 or 403.
func (c *credentialSources) explain(err error) error {
	status := minio.ToErrorResponse(err).StatusCode
	if status != http.StatusBadRequest && status != http.StatusUnauthorized && status != http.StatusForbidden {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	errs := []error{err}
	for _, name := range slices.Sorted(maps.Keys(c.failures)) {
		if failure := c.failures[name]; failure != nil {
			errs = append(errs, fmt.Errorf("no credentials from %s: %w", name, failure))
		}
	}
	if len(errs) > 1 {
		errs = append(errs, errors.New("fix the source that should apply, or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"))
	}
	return errors.Join(errs...)
}

// A source is a provider of credentials that records its errors.
type source struct {
	credentials.Provider
	name string
	all  *credentialSources
}

// RetrieveWithCredContext implements credentials.Provider.
func (s source) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	value, err := s.Provider.RetrieveWithCredContext(cc)
	failure := err
	if err == nil && (value.AccessKeyID == "") != (value.SecretAccessKey == "") {
		failure = errors.New("only one of the two is set")
	}
	s.all.record(s.name, failure)
	return value, err
}

// A profile reads AWS's shared files. Having none is no error, unless AWS_PROFILE asks for a profile.
type profile struct{ credentials.FileAWSCredentials }

// RetrieveWithCredContext implements credentials.Provider.
func (p *profile) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	value, err := p.FileAWSCredentials.RetrieveWithCredContext(cc)
	if errors.Is(err, fs.ErrNotExist) && os.Getenv("AWS_PROFILE") == "" {
		err = nil
	}
	return value, err
}
