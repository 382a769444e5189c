package move

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/trivetdb/trivet/fsm/acl"
)

// planReverse plans what becomes of the old primary: it follows the new one, or is only fenced.
func (c *Cutover) planReverse(ctx context.Context) error {
	from, to := c.from, c.to
	if !to.trivet {
		if err := c.planOwnLogin(ctx); err != nil {
			return err
		}
	}
	if c.Reverse != "" {
		c.checkReverse(ctx)
		c.expect(fmt.Sprintf("%v follows %s.", from, c.Reverse), func(ctx context.Context) error { return from.seeFollows(ctx, to, 3*c.Timeout) })
	}
	switch {
	case from.trivet && c.Finish && from.primary != c.Reverse:
		c.retire.add(from, "follow "+c.Reverse, c.followBack)
	case from.trivet:
	case c.Reverse == "":
		c.retire.add(from, "refuse writes, by "+minReplicas, from.setFence)
	default:
		if err := c.planReplica(ctx); err != nil {
			return err
		}
	}
	if !c.grouped && !from.trivet && c.Reverse == "" {
		c.notes = append(c.notes, "Redis is fenced by "+minReplicas+".")
	}
	return nil
}

// checkReverse makes sure that the address is the new primary's. A trivet tries it itself. A Redis cannot, so
// the cluster and this command try in its place.
func (c *Cutover) checkReverse(ctx context.Context) {
	prober := c.to
	if c.from.trivet {
		prober = c.from
	}
	found, err := prober.probe(ctx, c.Reverse, c.to.credentials())
	certain := c.from.trivet && !errors.Is(err, errCannotProbe)
	if !certain && (err != nil || !found.is(c.to.facts)) {
		if side, errHere := c.to.peer(ctx, c.Reverse); errHere == nil {
			found, err = side.facts, nil
		} else if err != nil {
			err = errHere
		}
	}
	var why string
	switch unknown := new(net.DNSError); {
	case err == nil && !found.is(c.to.facts):
		why = fmt.Sprintf("that is %v, not %v", found, c.to)
	case err == nil && found.fields["replication_refused"] != "" && certain:
		c.plan.object(fmt.Errorf("%v must follow %v afterwards, which refuses that: %q. Its user needs +psync +replconf, and at a trivet +raft|backup",
			c.from, c.to, found.fields["replication_refused"]))
		return
	case err == nil:
		return
	case !certain && (errors.As(err, &unknown) || strings.Contains(err.Error(), "timeout") || strings.Contains(err.Error(), "unreachable")):
		c.plan.warn("%s cannot be reached from here, so it is checked only after the cutover: %v", c.Reverse, err)
		return
	default:
		why = err.Error()
	}
	if !c.Force {
		c.plan.object(fmt.Errorf("%v would follow %s, but %s\nGive --reverse the address at which it reaches %v. If that is the one, add --force", c.from, c.Reverse, why, c.to))
	}
}

// followBack makes a trivet follow the new primary, and keep its data if another server answers there.
func (c *Cutover) followBack(ctx context.Context) error {
	return c.from.do(ctx, append(followCommand(c.Reverse, c.to.credentials()), "NOREPLACE")...)
}

// A Redis follows the cluster as a user that only this cluster has. So it cannot lose its data to another server
// at that address, and never learns the operator's password. If it has a masterauth of its own it keeps that, and
// its former masteruser follows a colon in the name.
const replicaUser = "trivet-replica-"

// planReplica makes the Redis a replica of the cluster.
func (c *Cutover) planReplica(ctx context.Context) error {
	from, to := c.from, c.to
	settings := map[string]string{}
	for _, name := range []string{"masteruser", "masterauth", "replica-read-only", "tls-replication"} {
		var err error
		if settings[name], err = from.setting(ctx, name); err != nil {
			return err
		}
	}
	user, password, secure := settings["masteruser"], settings["masterauth"], to.credentials().tls
	switch {
	case !from.since(7, 2):
		return fmt.Errorf("%v has version %s, and only 7.2 or later can follow trivet: an older one drops its data at the next full sync. "+
			"Leave out --reverse, or upgrade Redis first", from, from.fields["redis_version"])
	case settings["replica-read-only"] == "no":
		return fmt.Errorf("%v would take writes as a replica: first run CONFIG SET replica-read-only yes there, or leave out --reverse", from)
	case secure && settings["tls-replication"] == "":
		return fmt.Errorf("%v was built without TLS, which the cluster uses: leave out --reverse", from)
	case !secure && settings["tls-replication"] == "yes":
		return fmt.Errorf("%v replicates only over TLS, which the cluster does not use: turn TLS on there, or leave out --reverse", from)
	}
	if to.need(ctx, maySetUser) != nil {
		user, password = to.credentials().user, to.credentials().password
		c.plan.warn("This user may not create a replication user for Redis in the cluster, so Redis gets this user's password as its masterauth.")
	} else {
		switch name := fmt.Sprintf("%s%.8s", replicaUser, to.identity); {
		case strings.HasPrefix(user, replicaUser): // of a cutover that was killed
		case password == "":
			user = name
		default:
			user = name + ":" + user
		}
		password = cmp.Or(password, rand.Text())
		c.prepare.add(to, fmt.Sprintf("add the user %q, which may only replicate", user), func(ctx context.Context) error {
			return to.do(ctx, "ACL", "SETUSER", user, "reset", "on", "#"+acl.Hash([]byte(password)), "+ping", "+psync", "+replconf")
		})
	}
	host, port, err := net.SplitHostPort(c.Reverse)
	c.retire.add(from, "follow "+c.Reverse, func(ctx context.Context) error {
		if err := cmp.Or(from.set(ctx, "masteruser", user), from.set(ctx, "masterauth", password)); err != nil {
			return err
		}
		if secure {
			if err := from.set(ctx, "tls-replication", "yes"); err != nil {
				return err
			}
		}
		return from.do(ctx, "REPLICAOF", host, port)
	})
	return err
}

// planOwnLogin gives a Redis that becomes the primary again its own masteruser and masterauth back.
func (c *Cutover) planOwnLogin(ctx context.Context) error {
	from, to := c.from, c.to
	user, err := to.setting(ctx, "masteruser")
	if !strings.HasPrefix(user, replicaUser) {
		return err
	}
	_, own, hadPassword := strings.Cut(user, ":")
	c.promoted.add(to, "get its own masteruser and masterauth back", func(ctx context.Context) error {
		if !hadPassword {
			if err := to.set(ctx, "masterauth", ""); err != nil {
				return err
			}
		}
		return to.set(ctx, "masteruser", own)
	})
	if from.need(ctx, maySetUser) == nil {
		c.tidy.add(from, fmt.Sprintf("delete the user %q", user), func(ctx context.Context) error { return from.do(ctx, "ACL", "DELUSER", user) })
	}
	return to.need(ctx, maySet)
}
