/** Runs the load generator for AMQP on sockets to a broker on this machine. */
import { randomUUID } from 'node:crypto';
import { connect, type Socket } from 'node:net';
import { AmqpLoad, type AmqpShape } from './amqp-load.ts';
import { sleep } from './session.ts';

const HEARTBEAT_MS = 2_000;
const STALL_MS = 60_000;

/** Returns false if no message is accepted or received for a minute. Throws if the broker reports an error. */
type WaitUntil = (isSo: () => boolean) => Promise<boolean>;

/** The load runs until `use` has finished. */
export async function withAmqpLoad<T>(
  port: number,
  shape: AmqpShape,
  addressOf: (producer: number) => string,
  use: (load: AmqpLoad, waitUntil: WaitUntil) => Promise<T>,
): Promise<T> {
  const sockets: Socket[] = [];
  const errors: Error[] = [];
  const onError = (error: Error): void => void errors.push(error);
  const dial = (onData: (bytes: Buffer) => void): ((bytes: Uint8Array) => void) => {
    const socket = connect({ host: '127.0.0.1', port, noDelay: true });
    sockets.push(socket.on('error', onError).on('data', onData));
    return (bytes) => void socket.write(bytes);
  };
  const load = new AmqpLoad(
    { dial, addressOf, onError, name: randomUUID(), now: () => performance.now() },
    shape,
  );
  const heartbeats = setInterval(() => load.heartbeat(), HEARTBEAT_MS);
  const waitUntil: WaitUntil = async (isSo) => {
    for (let [seen, end] = [-1, 0]; errors[0] === undefined; await sleep(10)) {
      const done = load.counts.accepted + load.counts.received;
      if (done > seen) [seen, end] = [done, performance.now() + STALL_MS];
      if (isSo() || performance.now() >= end) return isSo();
    }
    throw errors[0];
  };
  try {
    return await use(load, waitUntil);
  } finally {
    clearInterval(heartbeats);
    load.close();
    // The broker must read the last acknowledgements, or the next run gets these messages.
    await Promise.all(sockets.map((socket) => closeSocket(socket)));
  }
}

const closeSocket = (socket: Socket): Promise<void> =>
  new Promise((resolve) => {
    if (socket.closed) return resolve();
    socket.once('close', () => resolve()).setTimeout(HEARTBEAT_MS, () => socket.destroy());
  });
