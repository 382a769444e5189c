package admin

import (
	"fmt"
	"strings"

	"github.com/trivetdb/trivet/cmd/trivet/internal/display"
	"github.com/trivetdb/trivet/node/server"
)

// DescribeLink says in one line how a cluster follows its primary.
func DescribeLink(l *server.LinkStatus) string {
	line := fmt.Sprintf("following %s: %s", l.Primary, l.State)
	if l.Detail != "" {
		line += ", " + l.Detail
	}
	if l.LagMillis >= 0 {
		line += fmt.Sprintf(", at most %d s behind", l.LagMillis/1000+1)
	}
	return display.Escape(line)
}

// LinkProblem returns what is wrong with a link, or nil.
func LinkProblem(l *server.LinkStatus) error {
	switch {
	case l == nil || l.State == server.LinkUp || l.State == server.LinkSyncing || l.Detail == "":
		return nil
	case l.State == server.LinkStopped && strings.Contains(l.Detail, server.LinkKeepsData):
		return fmt.Errorf("the link to %s has stopped to keep the data: choose between trivet promote and trivet import --follow --replace", l.Primary)
	case l.State == server.LinkStopped:
		return fmt.Errorf("the link to %s has stopped: remove the cause, and run trivet import --follow again", l.Primary)
	case l.State == server.LinkPaused:
		return fmt.Errorf("the link to %s is paused: give the nodes more memory or disk space", l.Primary)
	}
	return fmt.Errorf("the leader cannot follow %s: check the primary; if it is lost: trivet promote", l.Primary)
}
