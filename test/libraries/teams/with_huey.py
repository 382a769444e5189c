"""A team's huey: the consumer's module, and as a program the producer."""

import team
from connection import huey

# A task's name has that of its module, which therefore must not be the program.
shout = huey.task()(team.work)

if __name__ == '__main__':
    team.produce(shout, lambda handle: handle.get(blocking=True))
