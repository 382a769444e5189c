package backup

import (
	"regexp"

	"github.com/trivetdb/trivet/fsm"
)

// bookkeeping matches the keys without a deadline that idle workers create.
var bookkeeping = regexp.MustCompile(`_kombu\.binding\.|\.pidbox` + // Celery
	`|:__heartbeats__$` + // dramatiq
	`|^rq:(workers|queues)(:|$)` +
	`|^asynq:(servers|workers|schedulers|queues)$` +
	`|.:.+:meta$|^bull:.+:(events|marker)$` + // BullMQ
	`|(^|:)(processes|queues|stat:processed|stat:failed)$`) // Sidekiq

// Lasting is fsm.Frozen.Lasting, but 0 if all of that looks like the bookkeeping of idle workers.
func Lasting(view *fsm.Frozen) int64 {
	const most = 100_000 // keys to look at
	bytes := view.Lasting()
	if bytes == 0 || bytes > 1<<20 || view.Keys() > most {
		return bytes
	}
	for key := range view.LastingKeys {
		if !bookkeeping.MatchString(key) {
			return bytes
		}
	}
	return 0
}
