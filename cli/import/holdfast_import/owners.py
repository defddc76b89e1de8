# SPDX-License-Identifier: GPL-3.0-or-later
"""Derives the owner of a floating IP from the times at which machines were seen with it.

This module does no network I/O, so tests can feed it any sequence of observations.
"""

# Two machines count as simultaneous owners only after this long. A shorter overlap can be a reply
# that was in flight while the address moved.
MIN_OVERLAP_S = 0.05


class OwnershipTracker:
    """Tracks the owner of one address. `say(at, text, *machines)` reports events immediately, and
    `changes` and `both` collect them for the final report. Times are in seconds.
    """

    def __init__(self, address, say):
        self.address, self.say = address, say
        # maps each machine to [first time, last time] that it was seen with the address
        self.runs = {}
        self.owner = None  # the current or most recent owner
        self.free = None  # since when the address has had no owner
        self.dual_since = None  # since when the address has had two owners
        self.changes, self.both = [], []

    def record_seen(self, who, at):
        if who in self.runs:
            self.runs[who][1] = max(self.runs[who][1], at)
        else:
            self.runs[who] = [at, at]
            if self.free is not None:
                self.record_owner_change(self.free, at, who)
            elif self.owner is None:
                self.owner = who
                self.say(at, 'owned by {}', who)
        others = [run for other, run in self.runs.items() if other != who]
        since = max((self.runs[who][0], *(run[0] for run in others)))
        if (
            others
            and self.dual_since is None
            and min(self.runs[who][1], *(run[1] for run in others)) - since >= MIN_OVERLAP_S
        ):
            self.dual_since = since
            self.say(since, 'two owners: {} and {}', *list(self.runs)[:2])

    def record_owner_change(self, since, until, who):
        """Records that machine `who` took over the address, which had no owner from `since` to
        `until`."""
        seconds, before = max(0, until - since), self.owner
        self.changes.append((since, seconds, before, who))
        self.owner, self.free = who, None
        if before is None:
            self.say(until, f'owned by {{}} after an outage of {format_duration(seconds)}', who)
        elif before == who:
            self.say(
                until, f'owned by {{}} again after an outage of {format_duration(seconds)}', who
            )
        else:
            self.say(
                until,
                f'moved from {{}} to {{}} after an outage of {format_duration(seconds)}',
                before,
                who,
            )

    def record_gone(self, who):
        """Records that a machine has stopped answering for the address, or has removed it."""
        first, last = self.runs.pop(who)
        if self.dual_since is not None and len(self.runs) < 2:
            self.end_dual_ownership(last, [who, *self.runs])
        if not self.runs:
            self.nobody(last)
        elif who == self.owner:
            successor = min(self.runs, key=lambda other: self.runs[other][0])
            self.record_owner_change(last, max(last, self.runs[successor][0]), successor)

    def nobody(self, since):
        self.free = since
        self.say(
            since,
            'no owner (previously {})' if self.owner else 'no owner',
            *[self.owner] if self.owner else [],
        )

    def end_dual_ownership(self, until, machines):
        self.both.append((self.dual_since, until - self.dual_since, *machines[:2]))
        self.say(
            until,
            f'address conflict ended after {format_duration(until - self.dual_since)}',
        )
        self.dual_since = None

    def reset_observation(self, at):
        """Ends any open outage or overlap, and resets the state because the address can no longer
        be observed.
        """
        self.finish(at)
        self.runs, self.owner, self.free = {}, None, None

    def finish(self, at):
        if self.dual_since is not None:
            self.both.append((self.dual_since, at - self.dual_since, *list(self.runs)[:2]))
        if self.free is not None:
            self.changes.append((self.free, at - self.free, self.owner, None))
        self.dual_since = self.free = None


def format_duration(seconds):
    """Formats a duration in seconds with a suitable unit."""
    if seconds < 0.9995:
        return f'{seconds * 1000:.0f} ms'
    return (
        f'{seconds:.1f} s'
        if seconds < 60
        else f'{seconds / 60:.0f} min'
        if seconds < 5400
        else f'{seconds / 3600:.0f} h'
    )
