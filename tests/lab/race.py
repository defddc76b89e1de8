# SPDX-License-Identifier: GPL-3.0-or-later
"""Common code of the VM benchmarks: measures the outage of a service when its node loses power."""
import contextlib
import os
import statistics
import sys
import time

from vm_service import lab, wait

REPS = int(os.environ.get('REPS') or 3)


def log(text):
    print(f'{os.path.basename(sys.argv[0])}: {text}', flush=True)


def set_realtime(now, processes):
    """Turns real-time priority on or off for all threads of `processes`.

    Without real-time priority, unrelated load on the host, such as compilers, would dominate the
    measured time.
    """
    policy = os.SCHED_FIFO | os.SCHED_RESET_ON_FORK if now else os.SCHED_OTHER
    for thread in (t for p in processes for t in os.listdir(f'/proc/{p}/task')):
        os.sched_setscheduler(int(thread), policy, os.sched_param(int(now)))


def measure_power_loss(name, client, begin, ready, end, observe=contextlib.nullcontext):
    """Returns the median outage in seconds.

    The context `observe(I)` is entered just before VM I loses power, and left after the takeover.
    """

    def owner_of():
        wait(f'{name} to be ready', ready)
        return wait('the service', lambda: client.served_since(time.monotonic() - 1))[0]

    times = []
    begin()
    for _ in range(REPS):
        owner = owner_of()
        i = int(owner[2:])
        needed = [os.getpid(), lab.pid(i, 'bmc')] + [lab.pid(k) for k in lab.vms() if k != i]
        set_realtime(True, needed)
        with observe(i):
            since = time.monotonic()
            lab.power(i, 'off')
            wait('the takeover', lambda o=owner, s=since: set(client.served_since(s)) - {o})
        times.append(client.silence(since))
        set_realtime(False, needed)
        log(f'{name}: {owner} lost its power, {times[-1]:.1f} s without service')
        lab.power(i, 'on')
        lab.wait(i)
    owner_of()
    end()
    return statistics.median(times)
