package process

import (
	"log/slog"

	"github.com/coreos/go-systemd/v22/daemon"
)

// NotifySystemd reports a state, such as daemon.SdNotifyReady, if the process runs in a unit with
// Type=notify. NOTIFY_SOCKET stays set, because the process needs it again after Reexec.
func NotifySystemd(state string, log *slog.Logger) {
	if _, err := daemon.SdNotify(false, state); err != nil {
		log.Warn("cannot notify systemd, which may then stop this node; check NOTIFY_SOCKET", "state", state, "err", err)
	}
}
