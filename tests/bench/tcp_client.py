# SPDX-License-Identifier: GPL-3.0-or-later
"""Usage: tcp_client.py ADDRESS PORT REQUEST_IN_HEX ANSWER_IN_HEX PERIOD_S TIMEOUT_S

Sends the request on a new connection in every period, and logs each answer for `Watch` in
tests/e2e/lib.py. A reply counts only if it contains ANSWER, which may be empty.
"""
import asyncio
import contextlib
import sys
import time

PERIOD_S, REQUEST_TIMEOUT_S = map(float, sys.argv[5:])


async def ask(address, port, request, answer):
    with contextlib.suppress(OSError):
        async with asyncio.timeout(REQUEST_TIMEOUT_S):
            reader, writer = await asyncio.open_connection(address, int(port))
            with contextlib.closing(writer):
                writer.write(bytes.fromhex(request))
                reply = b''
                while data := await reader.read(4096):
                    reply += data
                    if bytes.fromhex(answer) in reply:
                        print(time.monotonic_ns() // 1000, 'server', flush=True)
                        return


async def main():
    async with asyncio.TaskGroup() as requests:
        while True:
            requests.create_task(ask(*sys.argv[1:5]))
            await asyncio.sleep(PERIOD_S)


if __name__ == '__main__':
    asyncio.run(main())
