package helmhook

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/trivetdb/trivet/cmd/trivet/internal/admin"
	"github.com/trivetdb/trivet/node/server"
)

// pollInterval is how often the cluster's status is fetched while waiting for members.
const pollInterval = time.Second

// CheckScale returns an error if scaling the StatefulSet called name to replicas would lose the
// quorum. It waits up to timeout for unreachable members that would make the difference.
func CheckScale(ctx context.Context, c *admin.Client, name string, replicas int, timeout time.Duration) error {
	for end := time.Now().Add(timeout); ; {
		s, _, err := c.Status(ctx)
		switch {
		case err != nil:
		case len(s.Members) == 0:
			err = fmt.Errorf("%s is in no cluster", s.Node.Name)
		default:
			loss := quorumLossOf(s.Members, name, replicas)
			if loss == nil {
				return nil
			}
			if err = loss; loss.inevitable || time.Now().After(end) {
				return fmt.Errorf("%s: refusing to scale to %d: %w", name, replicas, err)
			}
		}
		if time.Now().After(end) {
			return fmt.Errorf("cannot check with the cluster whether %s can be scaled to %d: %w\n"+
				"To change a cluster in this state, skip the check: helm upgrade --set scaleDown.check=false, or helm rollback --no-hooks", name, replicas, err)
		}
		if sleep(ctx, pollInterval) != nil {
			return errors.Join(err, ctx.Err())
		}
	}
}

// A quorumLoss explains why some members must not stop at the same time.
type quorumLoss struct {
	stopping    []string // voters that would stop
	unreachable []string // voters that would stay but do not answer
	voters      int      // before the scale-down
	remaining   int      // voters that would stay and, unless inevitable, answer
	inevitable  bool     // the quorum is lost even if all that stay answer
}

// Error implements error.
func (loss *quorumLoss) Error() string {
	remaining := fmt.Sprintf("%d would be left", loss.remaining)
	advice := "Scale down one step at a time (9, 7, 5, 3), or first run trivet members remove; see docs/kubernetes.md, Scale"
	if !loss.inevitable {
		remaining += fmt.Sprintf(" that answers (%s does not)", strings.Join(loss.unreachable, ", "))
		advice = "Bring those back first"
	}
	return fmt.Sprintf("%s would stop at once, and of the %d voters %s; a quorum needs %d. %s",
		strings.Join(loss.stopping, ", "), loss.voters, remaining, loss.voters/2+1, advice)
}

// quorumLossOf returns nil if a majority of the voters is still up after the scale-down. It also
// returns nil if no voter stops, whatever state the cluster is in.
func quorumLossOf(members []server.Member, name string, replicas int) *quorumLoss {
	loss := &quorumLoss{}
	for _, m := range members {
		if !m.Voter {
			continue
		}
		loss.voters++
		switch {
		case isSurplus(m.Name, name, replicas):
			loss.stopping = append(loss.stopping, m.Name)
		case m.Alive:
			loss.remaining++
		default:
			loss.unreachable = append(loss.unreachable, m.Name)
		}
	}
	quorum, stay := loss.voters/2+1, loss.voters-len(loss.stopping)
	if len(loss.stopping) == 0 || loss.remaining >= quorum {
		return nil
	}
	loss.inevitable = stay < quorum
	if loss.inevitable {
		loss.remaining = stay
	}
	return loss
}

// Trim removes the members that a scale-down has left behind, each once it has stopped. It
// reports them on out, and waits until none is left or ctx ends.
func Trim(ctx context.Context, c *admin.Client, name string, replicas int, out io.Writer) error {
	for {
		s, runs, err := admin.EachMember(ctx, c, func(ctx context.Context, m admin.Member) bool {
			return isSurplus(m.Name, name, replicas) && isRunning(ctx, m)
		})
		if err != nil {
			return err
		}
		var running []string
		for _, m := range surplusMembers(s.Members, name, replicas) {
			if runs[slices.Index(s.Members, m)] {
				running = append(running, m.Name)
				continue
			}
			// Scaling down is the confirmation: a Job has nobody to ask.
			if _, err := c.RemoveMember(ctx, m.Name, true); err != nil {
				return fmt.Errorf("remove %s: %w", m.Name, err)
			}
			fmt.Fprintln(out, "removed", m.Name)
		}
		if len(running) == 0 {
			return nil
		}
		if sleep(ctx, pollInterval) != nil {
			return fmt.Errorf("still running, so not removed: %s; scale the StatefulSet down to %d first",
				strings.Join(running, ", "), replicas)
		}
	}
}

// isRunning reports whether a member may still run. The cluster lists one as unreachable after a
// short pause, so such a member is asked directly.
func isRunning(ctx context.Context, m admin.Member) bool {
	if m.Alive {
		return true
	}
	if m.Redis == "" { // it has never answered
		return false
	}
	s, err := m.Status(ctx)
	return err == nil && s.Node.ID == m.ID || ctx.Err() != nil
}

// surplusMembers returns the members called name-N with N >= replicas, sorted by name.
func surplusMembers(members []server.Member, name string, replicas int) (found []server.Member) {
	for _, m := range members {
		if isSurplus(m.Name, name, replicas) {
			found = append(found, m)
		}
	}
	slices.SortFunc(found, func(a, b server.Member) int { return strings.Compare(a.Name, b.Name) })
	return found
}

// isSurplus reports whether pod is called set-N with N >= replicas.
func isSurplus(pod, set string, replicas int) bool {
	ordinal, ok := strings.CutPrefix(pod, set+"-")
	n, err := strconv.Atoi(ordinal)
	return ok && err == nil && n >= replicas
}
