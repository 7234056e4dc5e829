/**
 * A fast path for short packets of a plain TCP socket, past Node's streams, which cost more than the packets
 * themselves. It uses private parts of Node. If a release of Node doesn't have them, the streams do the work.
 */
import { writeSync } from 'node:fs';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';

type Handle = Readonly<{ fd?: number; useUserBuffer?: (buffer: Buffer) => void }>;

/** Far below the size at which a stream reports `drain`, because a direct write never does. */
const SHORT_BYTES_MAX = 2 * 1024;
/** Short reads share a slab. It is small, because a single view keeps all of it in memory. */
const SLAB_BYTES = 8 * 1024;

/** Every socket reads into this buffer. */
const incoming = Buffer.allocUnsafeSlow(64 * 1024);
let slab = Buffer.allocUnsafeSlow(0);
let slabUsed = 0;
/** The properties in which a socket keeps its option `onread`. */
let keys: readonly (symbol | undefined)[] | null = null;

const handleOf = (socket: Socket): Handle | null =>
  'encrypted' in socket ? null : ((Reflect.get(socket, '_handle') as Handle | undefined) ?? null);

/**
 * Sets the option `onread`, which Node offers only for outgoing connections. It saves the allocation of 64 KiB for
 * each read. `take` gets what would be a `data` event. Use `pauseSocket` afterwards.
 */
export function readDirectly(socket: Socket, take: (bytes: Buffer) => void): void {
  keys ??= ['kBuffer', 'kBufferCb'].map((name) =>
    Object.getOwnPropertySymbols(socket).find(({ description }) => description === name),
  );
  const [bufferKey, callbackKey] = keys;
  const handle = handleOf(socket);
  if (bufferKey === undefined || callbackKey === undefined || handle?.useUserBuffer === undefined) return;
  Reflect.set(socket, bufferKey, incoming);
  Reflect.set(socket, callbackKey, (size: number): boolean => {
    const bytes = copyOfIncoming(size);
    if (socket.readableFlowing !== true || socket.readableLength > 0) return socket.push(bytes);
    take(bytes);
    return true;
  });
  handle.useUserBuffer(incoming);
}

/** Pauses a socket, but lets its buffer fill as it does without `onread`. So the end of a connection is noticed. */
export function pauseSocket(socket: Socket): void {
  Duplex.prototype.pause.call(socket);
}

/** Writes a short packet if nothing is waiting before it. Returns the number of bytes that the kernel has taken. */
export function writeDirectly(socket: Socket, bytes: Uint8Array): number {
  if (bytes.length > SHORT_BYTES_MAX || socket.writableLength > 0 || !socket.writable) return 0;
  const fd = handleOf(socket)?.fd ?? -1;
  try {
    return fd < 0 ? 0 : writeSync(fd, bytes);
  } catch {
    // The stream waits if the kernel's buffer is full, and reports every other error.
    return 0;
  }
}

function copyOfIncoming(size: number): Buffer {
  if (size > SHORT_BYTES_MAX) {
    const own = Buffer.allocUnsafeSlow(size);
    incoming.copy(own, 0, 0, size);
    return own;
  }
  if (slabUsed + size > slab.length) [slab, slabUsed] = [Buffer.allocUnsafeSlow(SLAB_BYTES), 0];
  incoming.copy(slab, slabUsed, 0, size);
  slabUsed += size;
  return slab.subarray(slabUsed - size, slabUsed);
}
