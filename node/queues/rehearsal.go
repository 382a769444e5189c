package queues

import "context"

// rehearsalMark goes before a script that is to change nothing, so that the node logs no job action.
const rehearsalMark = "-- trivet rehearsal\n"

// Rehearse runs the scripts of a plan without their writes, and returns the refusals or the error
// that its steps would meet. It must be called before the first step.
func (p *Plan) Rehearse(ctx context.Context, conn Conn) (Progress, error) {
	x := *p.run
	x.rehearsal, x.freed = true, map[string]int{}
	x.tally.used = make([]bool, len(x.tally.hashes))
	for {
		progress, err := x.step(ctx, conn)
		if err != nil || progress.Finished {
			progress.Relatives = p.Relatives // scripts that delete nothing count a parent once for each child
			return progress, err
		}
	}
}
