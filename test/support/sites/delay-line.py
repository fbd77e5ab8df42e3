"""Gives every packet that is routed to a TUN device back to it after a delay.

Usage: delay-line.py DEVICE MILLISECONDS. It ends when its standard input is closed.
Not every kernel has netem, and Node.js cannot create such a device.
"""

import collections
import fcntl
import os
import select
import struct
import sys
import time

# From linux/if_tun.h.
TUNSETIFF, TUNSETOFFLOAD = 0x400454CA, 0x400454D0
IFF_TUN, IFF_NO_PI, IFF_VNET_HDR = 0x0001, 0x1000, 0x4000
TUN_F_CSUM, TUN_F_TSO4 = 0x01, 0x02

delay = float(sys.argv[2]) / 1000
device = os.open("/dev/net/tun", os.O_RDWR)
fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", sys.argv[1].encode(), IFF_TUN | IFF_NO_PI | IFF_VNET_HDR))
# Packets of up to 64 KiB pass in one piece, so that a copy of a shard costs little CPU time here.
fcntl.ioctl(device, TUNSETOFFLOAD, TUN_F_CSUM | TUN_F_TSO4)
print("ready", flush=True)

waiting = collections.deque()
while True:
    timeout = max(0, waiting[0][0] - time.monotonic()) if waiting else None
    readable, _, _ = select.select([device, sys.stdin], [], [], timeout)
    if sys.stdin in readable:
        break
    if device in readable:
        waiting.append((time.monotonic() + delay, os.read(device, 1 << 17)))
    while waiting and waiting[0][0] <= time.monotonic():
        os.write(device, waiting.popleft()[1])
