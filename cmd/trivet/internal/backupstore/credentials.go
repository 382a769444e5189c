package backupstore

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

// credentialSources remembers why sources of credentials failed. minio's chain drops their errors and
// falls back to anonymous requests. That suits a public bucket, but leaves a refusal unexplained.
type credentialSources struct {
	mu       sync.Mutex
	failures map[string]error // by source, of its last attempt
	overdue  atomic.Bool      // the credentials in use could not be renewed
}

// chain returns the credentials of the first source that has any.
func (c *credentialSources) chain(role *credentials.IAM) *credentials.Credentials {
	return credentials.NewChainCredentials([]credentials.Provider{
		&source{Provider: &credentials.EnvAWS{}, name: "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY", all: c},
		&source{Provider: &profile{}, name: "the AWS profile", all: c},
		&source{Provider: role, name: "the IAM role", all: c},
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

// explain adds the sources' errors to an error of the store, if that is a refusal.
func (c *credentialSources) explain(err error) error {
	if !isRefusal(err) {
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

// A source is a provider of credentials that records its errors. The chain calls it under a lock.
type source struct {
	credentials.Provider
	name string
	all  *credentialSources
	last credentials.Value // that it has provided
}

// RetrieveWithCredContext implements credentials.Provider. Credentials are renewed well before they expire, so if that
// fails it returns the old ones, and the next request tries again.
func (s *source) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	value, err := s.Provider.RetrieveWithCredContext(cc)
	failure := err
	if err == nil && (value.AccessKeyID == "") != (value.SecretAccessKey == "") {
		failure = errors.New("only one of the two is set")
	}
	s.all.record(s.name, failure)
	if err != nil && s.last.AccessKeyID != "" {
		s.all.overdue.Store(true)
		return s.last, nil
	}
	if err == nil && value.AccessKeyID != "" {
		s.last = value
		s.all.overdue.Store(false)
	}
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
