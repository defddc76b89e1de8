# SPDX-License-Identifier: GPL-3.0-or-later
"""A replacement for ledger.Session that uses libpq.

It uses the asynchronous interface, because libpq's own timeouts are whole seconds.
"""
import ctypes
import select

PQ = ctypes.CDLL('libpq.so.5')
PQ.PQconnectStart.restype = PQ.PQgetResult.restype = ctypes.c_void_p
PQ.PQgetvalue.restype = ctypes.c_char_p
IGNORE_NOTICE = ctypes.CFUNCTYPE(None, ctypes.c_void_p, ctypes.c_char_p)(lambda *_: None)
POLLING_FAILED, POLLING_READING, POLLING_WRITING, POLLING_OK = range(4)
COMMAND_OK, TUPLES_OK = 1, 2
TCP_CONNECT_SECONDS = 0.02  # The kernel would repeat a lost SYN only after a second.


class Session:
    def __init__(self, address, timeout):
        self.timeout = timeout
        conninfo = f'hostaddr={address} user=postgres sslmode=disable gssencmode=disable'
        self.conn = ctypes.c_void_p(PQ.PQconnectStart(conninfo.encode()))
        PQ.PQsetNoticeProcessor(self.conn, IGNORE_NOTICE, None)
        try:
            self.wait(select.POLLOUT, TCP_CONNECT_SECONDS)
            while (state := PQ.PQconnectPoll(self.conn)) != POLLING_OK:
                if state == POLLING_FAILED:
                    raise ConnectionError
                self.wait(select.POLLIN if state == POLLING_READING else select.POLLOUT, timeout)
        except OSError:
            self.close()
            raise

    def wait(self, event, seconds):
        if PQ.PQsocket(self.conn) < 0:
            raise ConnectionError
        poll = select.poll()
        poll.register(PQ.PQsocket(self.conn), event)
        if not poll.poll(seconds * 1000):
            raise TimeoutError

    def ask(self, text):
        rows, ok = [], PQ.PQsendQuery(self.conn, text.encode())
        while ok:
            while PQ.PQisBusy(self.conn):
                self.wait(select.POLLIN, self.timeout)
                if not PQ.PQconsumeInput(self.conn):
                    raise ConnectionError
            result = ctypes.c_void_p(PQ.PQgetResult(self.conn))
            if not result:
                return rows
            ok = PQ.PQresultStatus(result) in (COMMAND_OK, TUPLES_OK)
            rows += [PQ.PQgetvalue(result, i, 0).decode() for i in range(PQ.PQntuples(result))]
            PQ.PQclear(result)
        raise ConnectionError

    def close(self):
        PQ.PQfinish(self.conn)
