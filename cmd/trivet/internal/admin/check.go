package admin

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"
)

const (
	// checkTimeout limits one write of a check, or all its reads through one address.
	checkTimeout = 20 * time.Second
	// ProbeTTL is how long the keys written by Check and ProbeWrite live.
	ProbeTTL = 3 * checkTimeout
)

// A CheckResult says whether writes and reads through one address worked.
type CheckResult struct {
	Address   string `json:"address"`
	Write     string `json:"write"` // "ok" or "FAILED"
	Reads     string `json:"reads"`
	WrittenBy string `json:"written_by,omitempty"` // the address that accepted the write
}

// Check writes a key through each address, then reads all keys linearizably through each address.
// It returns a result for each address, and all that has failed. If it cannot start, there are no results.
func (c *Client) Check(ctx context.Context) ([]CheckResult, error) {
	d, err := c.Dialer()
	if err != nil {
		return nil, err
	}
	prefix := "trivet:check:" + rand.Text()
	results := make([]CheckResult, len(c.Addresses))
	var written []string
	var errs []error
	for i, addr := range c.Addresses {
		key := fmt.Sprint(prefix, ":", i)
		by, err := d.ProbeWrite(ctx, addr, key)
		if err == nil {
			written, err = append(written, key), d.probeProducer(ctx, by, key)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("write through %s: %w", addr, err))
		}
		results[i] = CheckResult{Address: addr, Write: verdict(err), WrittenBy: by}
	}
	for i, addr := range c.Addresses {
		err := d.probeReads(ctx, addr, written)
		if err != nil {
			errs = append(errs, fmt.Errorf("read through %s: %w", addr, err))
		}
		results[i].Reads = verdict(err)
	}
	return results, errors.Join(errs...)
}

func verdict(err error) string {
	if err != nil {
		return "FAILED"
	}
	return "ok"
}

// ProbeWrite sets key to its own name through addr, following MOVED, and returns the address
// that accepted the write.
func (d Dialer) ProbeWrite(ctx context.Context, addr, key string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	for range 3 {
		c := d.Open(addr)
		err := c.Set(ctx, key, key, ProbeTTL).Err()
		c.Close()
		if err == nil {
			return addr, nil
		}
		to, moved := redis.IsMovedError(err)
		if !moved {
			return "", err
		}
		addr = to
	}
	return "", errors.New("too many redirects; is there a leader?")
}

// probeProducer returns the error with which a full cluster refuses producers. It still accepts the key of ProbeWrite,
// which might be a worker's lock. SETNX counts as a producer's command, and leaves that key as it is.
func (d Dialer) probeProducer(ctx context.Context, addr, key string) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	c := d.Open(addr)
	defer c.Close()
	if err := c.Do(ctx, "SETNX", key, key).Err(); redis.HasErrorPrefix(err, "OOM") || redis.HasErrorPrefix(err, "MISCONF") {
		return err
	}
	return nil
}

// probeReads reads keys that ProbeWrite has set.
func (d Dialer) probeReads(ctx context.Context, addr string, keys []string) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	c := d.Open(addr)
	defer c.Close()
	conn := c.Conn() // CLIENT READS applies to one connection
	defer conn.Close()
	if err := conn.Do(ctx, "CLIENT", "READS", "linearizable").Err(); err != nil {
		return err
	}
	for _, key := range keys {
		if v, err := conn.Get(ctx, key).Result(); err != nil {
			return fmt.Errorf("%s: %w", key, err)
		} else if v != key {
			return fmt.Errorf("%s is %q", key, v)
		}
	}
	return nil
}
