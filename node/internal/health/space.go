package health

import "context"

// ShortOfSpace reports whether producers are refused, because the leader or a majority has no disk
// space for the log. The space that is left is for workers and for commands that delete, and reads go
// on.
func (m *Monitor) ShortOfSpace() bool { return m.short.Load() }

// checkSpace looks at this node's disk, and learns from the leader how the cluster stands.
func (m *Monitor) checkSpace(ctx context.Context) {
	full := m.cfg.Store.Full()
	if full {
		if err := m.cfg.Store.DropSnapshots(); err != nil {
			m.cfg.Log.Error("cannot delete old snapshots to free space; check the disk", "err", err)
		}
		full = m.cfg.Store.Full()
	}
	m.cfg.Disk.setFull(full)
	short, leads := false, m.cfg.Group.Leads()
	if leads {
		short = m.surveySpace(ctx, full)
	} else if leader, ok := m.cfg.Group.OtherLeader(); ok {
		s, err := m.cfg.Peers.Status(ctx, leader)
		short = err == nil && s.Short
	}
	switch was := m.short.Swap(short); {
	case short && !was:
		m.cfg.Log.Error("refusing commands that add data: the disks of most nodes, or the leader's, are full; drain queues, free some space or enlarge the volumes")
	case was && !short:
		m.cfg.Log.Info("accepting commands that add data again")
	}
	m.cfg.RefuseGrowth(short)
	if leads && m.cfg.Group.Leads() { // the survey may have handed over
		m.cfg.Replica.PublishDiskFull(ctx, short)
	}
}

// surveySpace reports, on the leader, whether too few voters have space. Full says that this node
// has none. It then hands over if a majority has, since each write needs the leader's own disk.
func (m *Monitor) surveySpace(ctx context.Context, full bool) (short bool) {
	members := m.cfg.Group.Members()
	self, _ := m.cfg.Group.Self()
	answers := m.cfg.Peers.Survey(ctx, members)
	voters, with, without := 0, 0, 0
	for _, member := range members {
		if !member.Voter {
			continue
		}
		voters++
		s, alive := answers[member.ID]
		if member.ID == self.ID {
			s.DiskFull, alive = full, true
		}
		switch {
		case alive && s.DiskFull:
			without++
		case alive:
			with++
		}
	}
	enough := with > voters/2
	if full && enough {
		ctx, cancel := context.WithTimeout(ctx, transferTimeout)
		defer cancel()
		if err := m.cfg.Group.Transfer(ctx, ""); err != nil {
			m.cfg.Log.Warn("cannot transfer leadership to a node with free disk space; trying again", "err", err)
		}
	}
	return full && m.cfg.Group.Leads() || without > 0 && !enough
}
