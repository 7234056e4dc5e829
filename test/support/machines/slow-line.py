"""A line between two TUN devices, `primary` and `secondary`, for kernels without netem. See slow-line.ts.

Each input line is a JSON object with all settings, and is answered with the bytes that each side has sent so far.
"""
import collections, fcntl, json, os, select, struct, sys, time

TUNSETIFF, IFF_TUN_NO_PI = 0x400454CA, 0x1001
TCP, RST = 6, 4


class End:
    def __init__(self, name):
        self.name, self.fd = name, os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
        fcntl.ioctl(self.fd, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TUN_NO_PI))
        self.in_flight, self.busy_until, self.sent = collections.deque(), 0.0, 0

    def take(self, packet, now):
        if packet[0] == 0x45 and packet[9] == TCP:
            # Like a firewall that has forgotten the connection.
            ports = frozenset((packet[20:22], packet[22:24]))
            if packet[33] == 2:
                opened[ports] = line["resets"]
            if opened.get(ports) != line["resets"]:
                if not packet[33] & RST:
                    os.write(self.fd, reset_for(packet))
                return
        if len(packet) > line["packetMax"][self.name] or self.busy_until - now > line["queueMs"] / 1000:
            return
        self.sent += len(packet)
        self.busy_until = max(now, self.busy_until) + len(packet) * 8 / (line["mbits"] * 1e6)
        self.in_flight.append((self.busy_until + line["roundTripMs"] / 2000, packet))


def with_checksum(header, at, prefix=b""):
    checksum = -int.from_bytes(prefix + header, "big") % 0xFFFF
    return header[:at] + struct.pack("!H", checksum) + header[at + 2 :]


def reset_for(packet):
    addresses = packet[16:20] + packet[12:16]
    ip = struct.pack("!BxH4xBB2x", 0x45, 40, 64, TCP) + addresses
    tcp = packet[22:24] + packet[20:22] + packet[28:32] + struct.pack("!4xBB6x", 0x50, RST)
    return with_checksum(ip, 10) + with_checksum(tcp, 16, addresses + struct.pack("!HH", TCP, 20))


ends, opened, line = [End("primary"), End("secondary")], {}, json.loads(sys.argv[1])
commands = open(0, "rb", buffering=0)
print("ready", flush=True)
commands.readline()  # The devices are up.
while True:
    due = [end.in_flight[0][0] for end in ends if end.in_flight]
    timeout = max(0.0005, min(due) - time.monotonic()) if due else None
    readable = select.select([0] + [end.fd for end in ends], [], [], timeout)[0]
    if 0 in readable:
        line = json.loads(commands.readline() or sys.exit())
        print(json.dumps({end.name: end.sent for end in ends}), flush=True)
    now = time.monotonic()
    for end, other in (ends, ends[::-1]):
        try:
            while end.fd in readable:
                end.take(os.read(end.fd, 65536), now)
        except BlockingIOError:
            pass
        while end.in_flight and end.in_flight[0][0] <= now:
            os.write(other.fd, end.in_flight.popleft()[1])
