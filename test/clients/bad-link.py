"""Carries frames between the new interfaces `near` and `far`: each is 20 ms late, and one in 100 is lost. Not every kernel has netem."""
import collections, fcntl, os, random, select, struct, time

TUNSETIFF, TAP_WITHOUT_HEADER = 0x400454CA, 0x1002


def tap(name):
    descriptor = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(descriptor, TUNSETIFF, struct.pack("16sH", name, TAP_WITHOUT_HEADER))
    return descriptor


near, far = tap(b"near"), tap(b"far")
frames = collections.deque()
random.seed(1)
while True:
    wait = max(0, frames[0][0] - time.monotonic()) if frames else None
    for source in select.select([near, far], [], [], wait)[0]:
        frame = os.read(source, 65536)
        if random.random() >= 0.01:
            frames.append((time.monotonic() + 0.02, far if source == near else near, frame))
    while frames and frames[0][0] <= time.monotonic():
        try:
            os.write(*frames.popleft()[1:])
        except OSError:
            pass  # That interface is not up yet.
