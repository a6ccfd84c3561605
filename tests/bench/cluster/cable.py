"""cable.py MILLISECONDS: joins the new TAP interfaces end0 and end1, with that round trip and without loss."""
import asyncio
import fcntl
import os
import sys

TUNSETIFF, IFF_TAP, IFF_NO_PI = 0x400454CA, 0x2, 0x1000


def deliver(target, frames):
    try:
        for frame in frames:
            os.write(target, frame)
    except OSError:  # it is not up yet
        pass


def receive(source, target):
    frames = []
    try:
        while len(frames) < 64:
            frames.append(os.read(source, 2048))
    except BlockingIOError:
        pass
    loop.call_later(int(sys.argv[1]) / 2000, deliver, target, frames)


loop = asyncio.new_event_loop()
ends = [os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK) for _ in range(2)]
for n, end in enumerate(ends):
    fcntl.ioctl(end, TUNSETIFF, (b"end%d" % n).ljust(16, b"\0") + (IFF_TAP | IFF_NO_PI).to_bytes(2, sys.byteorder) + bytes(22))
    loop.add_reader(end, receive, end, ends[1 - n])
loop.run_forever()
