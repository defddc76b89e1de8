# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs a fence device whose protocol is implemented by a library of another project.

  foreign_device.py bmc PORT DIR    pyghmi's BMC, on which virtualbmc is built
  foreign_device.py pdu PORT DIR    pymodbus's TCP server, with eight coils

DIR/power holds the state: one digit for the BMC's machine, or one for each outlet. The BMC appends
a line to DIR/logins whenever a client names a user, which a real BMC may count as a login attempt.
"""
import sys
from pathlib import Path


def serve_bmc(port, directory):
    from pyghmi.ipmi.bmc import Bmc

    class Users(dict):
        def __contains__(self, name):
            with open(directory / 'logins', 'a', encoding='utf-8') as log:
                print(name, file=log)
            return super().__contains__(name)

    class Machine(Bmc):
        def get_power_state(self):
            return int((directory / 'power').read_text())

        def power_off(self):
            (directory / 'power').write_text('0')

        def power_on(self):
            (directory / 'power').write_text('1')

    bmc = Machine(Users(admin='secret'), port=port, address='127.0.0.1')
    (directory / 'power').write_text('1')
    bmc.listen()


def serve_pdu(port, directory):
    from pymodbus import datastore
    from pymodbus.server import StartTcpServer

    class Outlets(datastore.ModbusSequentialDataBlock):
        def setValues(self, address, values):
            super().setValues(address, values)
            (directory / 'power').write_text(''.join(str(int(v)) for v in self.values))

    # pymodbus adds 1 to the address in a request.
    outlets = Outlets(1, [True] * 8)
    outlets.setValues(1, [True])
    context = datastore.ModbusServerContext(datastore.ModbusSlaveContext(co=outlets), single=True)
    StartTcpServer(context=context, address=('127.0.0.1', port))


if __name__ == '__main__':
    {'bmc': serve_bmc, 'pdu': serve_pdu}[sys.argv[1]](int(sys.argv[2]), Path(sys.argv[3]))
