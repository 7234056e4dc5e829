/** Simple clients that have a connection and pass on what they receive. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { generate, parser, type Packet } from 'mqtt-packet';

export type Version = 4 | 5;

/** Number of clients that connect at the same time. */
const AT_ONCE = 100;

/** A client that has read its CONNACK. `heard` gets all later data. */
export async function client(
  port: number,
  clientId: string,
  version: Version,
  heard: (packet: Packet) => void = () => undefined,
): Promise<Socket> {
  const socket = await silent(port);
  const reading = parser({ protocolVersion: version });
  const answered = new Promise<void>((resolve) => {
    reading.on('packet', (packet) => {
      if (packet.cmd === 'connack') resolve();
      else heard(packet);
    });
  });
  socket.on('data', (bytes: Buffer) => void reading.parse(bytes));
  const packet = { cmd: 'connect', protocolId: 'MQTT', clientId, clean: true, keepalive: 0 } as const;
  socket.write(generate({ ...packet, protocolVersion: version }, { protocolVersion: version }));
  await answered;
  return socket;
}

/** Opens a connection that sends nothing. */
async function silent(port: number): Promise<Socket> {
  const socket = connect(port, '127.0.0.1');
  socket.on('error', () => undefined);
  await once(socket, 'connect');
  return socket;
}

/** Opens this many connections. `version`: null to send no CONNECT. */
export async function connectMany(port: number, count: number, version: Version | null): Promise<Socket[]> {
  const sockets: Socket[] = [];
  while (sockets.length < count) {
    const first = sockets.length;
    const some = Array.from({ length: Math.min(AT_ONCE, count - first) }, (_, n) =>
      version === null ? silent(port) : client(port, `idle-${version}-${first + n}`, version),
    );
    sockets.push(...(await Promise.all(some)));
  }
  return sockets;
}

/**
 * Connects this many clients at this rate. Returns the time from when each was due until its CONNACK, in ms.
 * All stay connected until the last has connected.
 */
export async function arrivals(
  port: number,
  count: number,
  perSecond: number,
): Promise<Readonly<{ perSecond: number; p50: number; p99: number; max: number }>> {
  const begun = performance.now();
  const coming: Promise<Readonly<{ socket: Socket; ms: number }>>[] = [];
  while (coming.length < count) {
    const due = begun + (coming.length * 1000) / perSecond;
    const wait = due - performance.now();
    if (wait > 0) await new Promise((resolve) => setTimeout(resolve, wait));
    coming.push(
      client(port, `arrival-${begun}-${coming.length}`, 4).then((socket) => ({
        socket,
        ms: performance.now() - due,
      })),
    );
  }
  const come = await Promise.all(coming);
  const seconds = (performance.now() - begun) / 1000;
  for (const { socket } of come) socket.destroy();
  const times = come.map(({ ms }) => ms).sort((a, b) => a - b);
  const at = (part: number): number =>
    times[Math.min(times.length - 1, Math.floor(times.length * part))] ?? NaN;
  return { perSecond: count / seconds, p50: at(0.5), p99: at(0.99), max: at(1) };
}
