package move

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/fsm"
	"github.com/trivetdb/trivet/fsm/acl"
	"github.com/trivetdb/trivet/node/server"
)

// A user is the rules of a line of ACL LIST.
type user []string

func (u user) on() bool   { return slices.Contains(u, "on") }
func (u user) open() bool { return u.on() && slices.Contains(u, "nopass") }

// admits reports whether a client of the other user can log in as this one, given the same name.
func (u user) admits(other user) bool {
	return u.open() || u.on() && slices.ContainsFunc(other, func(rule string) bool { return rule[0] == '#' && slices.Contains(u, rule) })
}

// users returns nil if this user may not list them.
func (s *Side) users(ctx context.Context) (map[string]user, error) {
	lines, err := s.client.Do(ctx, "ACL", "LIST").StringSlice()
	if isForbidden(err) {
		return nil, nil
	}
	all := map[string]user{}
	for _, line := range lines {
		if words := strings.Fields(line); len(words) > 2 {
			all[words[1]] = slices.DeleteFunc(words[2:], func(rule string) bool { return rule == "alldbs" }) // Valkey's default, which Redis and older clusters lack
		}
	}
	return all, s.fail("ACL LIST", err)
}

// weighUsers notes the users that a cluster loses when it takes those of a source, which is known to have some.
// It cannot be a refusal, since nothing tells which of them a users file brings back.
func (p *plan) weighUsers(ctx context.Context, cluster *Side, known map[string]user, source string) {
	p.Steps = append(p.Steps, fmt.Sprintf("%v: replace the users by those of %s", cluster, source))
	ours, _ := cluster.users(ctx) // the next step meets the same error
	if ours[acl.Default] != nil && ours[acl.Default].open() {
		p.warn("The cluster needs no password, and stays open if the default user of %s had one only from --password. Give the nodes a password.", source)
	}
	if len(ours) > 1 || len(ours) == 1 && !ours[acl.Default].open() {
		p.warn("Passwords that were set with ACL SETUSER become those of %s: newer ones stop working, and revoked ones may work again.", source)
	}
	maps.DeleteFunc(ours, func(name string, _ user) bool { return name == acl.Default || known[name] != nil })
	if len(ours) > 0 {
		what := fmt.Sprintf("the users %s, unless %s or a users file has them", quoteAll(slices.Sorted(maps.Keys(ours))), source)
		p.Losses = append(p.Losses, fmt.Sprintf("%v: %s", cluster, what))
		p.warn("This deletes %s.", what)
	}
}

// previewUsers tells a dry run what the nodes will decide about the users of a backup.
func (p *plan) previewUsers(ctx context.Context, cluster *Side, theirs *acl.Users, choice acl.Import) {
	if choice == acl.ImportAll {
		return
	}
	ours, _ := cluster.users(ctx) // then all are named
	var lacking []string
	guarded := !theirs.Get(acl.Default).Open()
	for _, name := range theirs.Names() {
		if name != acl.Default && ours[name] == nil {
			lacking, guarded = append(lacking, name), guarded || !theirs.Get(name).Open()
		}
	}
	if len(lacking) > 0 {
		p.warn("The cluster keeps its own users, and lacks the backup's %s. To take them, add --users.", quoteAll(lacking))
	}
	if guarded && choice == acl.ImportUnasked && ours[acl.Default].open() {
		p.object(admin.ErrExposes)
	}
}

// planUsers returns the words that tell the cluster which of the primary's users to take.
func (f *Follow) planUsers(ctx context.Context) (option []any) {
	p, cluster := &f.plan, f.cluster
	var theirs map[string]user
	if f.direct != nil {
		theirs, _ = f.direct.users(ctx) // then none are known
	}
	mayChoose := fsm.FeatureOwnUsers.On(cluster.level())
	switch {
	case !f.source.trivet && f.Users == acl.ImportAll:
		p.object(errors.New("a Redis does not send its users to replicas: leave out --users, since trivet cutover copies them"))
	case !f.source.trivet, cluster.follows && f.Users == acl.ImportUnasked:
		return nil
	case f.Users == acl.ImportAll:
		p.weighUsers(ctx, cluster, theirs, "the primary")
	case !mayChoose:
		p.object(fmt.Errorf("below level %d a standby always takes its primary's users: upgrade the cluster, or add --users", fsm.FeatureOwnUsers.Level()))
	default:
		f.leaveUsers(ctx, theirs)
	}
	if !mayChoose || f.Users == acl.ImportUnasked {
		return nil
	}
	words := admin.UsersOption(f.Users)
	return []any{words[0], words[1]}
}

// leaveUsers notes what a standby with its own users lacks.
func (f *Follow) leaveUsers(ctx context.Context, theirs map[string]user) {
	ours, _ := f.cluster.users(ctx) // the nodes check again
	if theirs != nil && !theirs[acl.Default].open() && ours[acl.Default].open() {
		f.plan.warn("The primary needs a password, and this cluster needs none.")
	}
	maps.DeleteFunc(theirs, func(name string, _ user) bool { return ours[name] != nil })
	lacks := ""
	if len(theirs) > 0 {
		lacks = ", and lacks the primary's " + quoteAll(slices.Sorted(maps.Keys(theirs)))
	}
	f.plan.warn("The cluster keeps its own users%s. To follow the primary's users too, add --users.", lacks)
	guarded := slices.ContainsFunc(slices.Collect(maps.Values(theirs)), func(u user) bool { return !u.open() })
	if guarded && f.Users == acl.ImportUnasked && ours[acl.Default].open() {
		f.plan.object(admin.ErrExposes)
	}
}

// A connection is a line of CLIENT LIST.
type connection map[string]string

// sentinel returns the start of the ID of the Sentinel whose connection it is, or "".
func (c connection) sentinel() string {
	if parts := strings.Split(c["name"], "-"); len(parts) == 3 && parts[0] == "sentinel" && (parts[2] == "cmd" || parts[2] == "pubsub") {
		return parts[1]
	}
	return ""
}

func parseConnections(list string) (all []connection) {
	for line := range strings.Lines(list) {
		c := connection{}
		for word := range strings.FieldsSeq(line) {
			name, value, _ := strings.Cut(word, "=")
			c[name] = value
		}
		all = append(all, c)
	}
	return all
}

// usersAtWork returns the users of applications that are connected now.
func (s *Side) usersAtWork(ctx context.Context) map[string]bool {
	names := map[string]bool{}
	all, _ := s.applications(ctx) // none if this user may not list them
	for _, c := range all {
		if c["user"] != "" {
			names[c["user"]] = true
		}
	}
	return names
}

// planUsers brings along the users and settings that a cluster lacks. It changes none that is there. A standby
// has its primary's settings already, and a default user of its own.
func (c *Cutover) planUsers(ctx context.Context) error {
	standby := c.from.trivet && c.to.trivet
	old, err := c.from.users(ctx)
	present, errPresent := c.to.users(ctx)
	if err = errors.Join(err, errPresent); err != nil {
		return err
	}
	if old == nil || present == nil {
		c.plan.warn("Users are not compared or copied, because this user may not run ACL LIST on both sides.")
	}
	atWork := c.from.usersAtWork(ctx)
	for name := range atWork {
		if _, known := present[name]; old == nil && present != nil && !known {
			c.leaveUser(name, "it cannot be read", true)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(old)) {
		switch u, there := old[name], present[name]; {
		case present == nil || !u.on() || strings.HasPrefix(name, replicaUser) || there.admits(u):
		case standby && name == acl.Default:
		case there != nil: // whoever has given a cluster a password knows that clients need it
			c.leaveUser(name, "it has another password there, or is off", atWork[name] && (name != acl.Default || c.to.trivet && !u.open()))
		case !c.to.trivet:
			c.leaveUser(name, "it does not exist there", atWork[name])
		default:
			c.copyUser(ctx, name, u, present[acl.Default].open())
		}
	}
	if standby {
		return nil
	}
	return c.planSettings(ctx)
}

func (c *Cutover) copyUser(ctx context.Context, name string, u user, clusterOpen bool) {
	_, unfit := server.ParseUsers("user " + name + " " + strings.Join(u, " "))
	switch {
	case c.SkipUsers:
		c.leaveUser(name, "you gave --skip-users", true)
	case unfit != nil:
		c.leaveUser(name, fmt.Sprintf("trivet cannot hold its rules (%v)", unfit), true)
	case acl.NamesDatabases(u) && !fsm.FeatureUserDatabases.On(c.to.level()):
		c.leaveUser(name, fmt.Sprintf("its rules about databases need cluster level %d", fsm.FeatureUserDatabases.Level()), true)
	case u.open() && !clusterOpen:
		c.leaveUser(name, "it has no password, and would open the cluster", true)
	case c.to.need(ctx, maySetUser) != nil:
		c.leaveUser(name, "this user may not run ACL SETUSER there", true)
	default:
		args := []any{"ACL", "SETUSER", name}
		for _, rule := range u {
			args = append(args, rule)
		}
		c.prepare.add(c.to, fmt.Sprintf("add the user %q, with its passwords and rules", name), func(ctx context.Context) error { return c.to.do(ctx, args...) })
	}
}

// leaveUser notes a user that does not come along.
func (c *Cutover) leaveUser(name, why string, needsConsent bool) {
	text := fmt.Sprintf("clients of user %q cannot log in at %v as they do now, because %s", name, c.to, why)
	if !needsConsent || c.SkipUsers {
		c.plan.warn("Note that %s.", text)
		return
	}
	c.plan.lose("the login of user "+quoteAll([]string{name}), false,
		fmt.Errorf("%s: set it up there with ACL SETUSER, or add --skip-users if the clients get other credentials", text))
}

func (c *Cutover) planSettings(ctx context.Context) error {
	const events = "notify-keyspace-events"
	old, err := c.from.setting(ctx, events)
	present, errPresent := c.to.setting(ctx, events)
	sameLetters := slices.Equal(slices.Sorted(slices.Values([]byte(old))), slices.Sorted(slices.Values([]byte(present))))
	switch err = errors.Join(err, errPresent); {
	case err != nil && !isReply(err):
		return err
	case old == "" || sameLetters:
	case err == nil && present == "" && c.to.trivet && c.to.need(ctx, maySet) == nil:
		c.prepare.add(c.to, fmt.Sprintf("set %s to %q", events, old), func(ctx context.Context) error { return c.to.set(ctx, events, old) })
	default:
		c.plan.warn("%v has %s %q. Set it at %v if your applications use keyspace notifications.", c.from, events, old, c.to)
	}
	if policy := c.from.fields["maxmemory_policy"]; c.to.trivet && policy != "" && policy != "noeviction" && c.from.fields.number("maxmemory") > 0 {
		c.plan.warn("%v evicts keys (%s). trivet evicts none unless you give a database a db-maxmemory and a db-maxmemory-policy.", c.from, policy)
	}
	return nil
}
