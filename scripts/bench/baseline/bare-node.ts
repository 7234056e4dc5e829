/**
 * Measures the cost of Node itself: this server only answers packets, and passes each message to every subscriber. It
 * prints its port. It treats each chunk as one packet, so clients must send one short packet at a time.
 *
 *     bare-node.ts               stores nothing
 *     bare-node.ts FILE          is a standby: writes what it receives to FILE, and answers with one byte
 *     bare-node.ts FILE PORT     acknowledges a message when it is in FILE, and the standby at PORT has answered
 */
import { constants, openSync, write, writeFileSync, writeSync } from 'node:fs';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { readDirectly, writeDirectly } from '../../../src/io/net/socket-fast-path.ts';

const [CONNECT, PUBLISH, SUBSCRIBE, DISCONNECT] = [0x10, 0x32, 0x82, 0xe0];
const CONNACK = Buffer.from([0x20, 2, 0, 0]);
const STORED = Buffer.from([1]);
const FILE_BYTES = 1024 * 1024;

const [file, standbyPort] = process.argv.slice(2);
const subscribers = new Set<Socket>();

function onData(socket: Socket, take: (bytes: Buffer) => void): void {
  socket.on('error', () => undefined);
  socket.on('data', take);
  readDirectly(socket, take);
}

/** Returns the file, and a function that gives the place for the next write. Like a journal, it is filled with zeros. */
function journal(path: string): readonly [number, (size: number) => number] {
  writeFileSync(path, Buffer.alloc(FILE_BYTES), { flush: true });
  let end = 0;
  const placeFor = (size: number): number => {
    end = end + size > FILE_BYTES ? size : end + size;
    return end - size;
  };
  return [openSync(path, constants.O_RDWR | constants.O_DSYNC), placeFor];
}

function standby(path: string): (socket: Socket) => void {
  const [fd, placeFor] = journal(path);
  return (socket) =>
    onData(socket, (bytes) => {
      writeSync(fd, bytes, 0, bytes.length, placeFor(bytes.length));
      writeDirectly(socket, STORED);
    });
}

type Store = (bytes: Buffer, stored: () => void) => void;

/** Only one message may be in flight. */
function onBothServers(path: string, port: number): Store {
  const [fd, placeFor] = journal(path);
  const peer = connect({ host: '127.0.0.1', port, noDelay: true });
  let answered = (): void => undefined;
  onData(peer, () => answered());
  return (bytes, stored) => {
    let missing = 2;
    answered = () => {
      missing -= 1;
      if (missing === 0) stored();
    };
    write(fd, bytes, 0, bytes.length, placeFor(bytes.length), answered);
    writeDirectly(peer, bytes);
  };
}

function published(socket: Socket, bytes: Buffer): void {
  const topicAt = bytes.readUInt8(1) < 128 ? 2 : 3;
  const idAt = topicAt + 2 + bytes.readUInt16BE(topicAt);
  writeDirectly(socket, Buffer.from([0x40, 2, bytes.readUInt8(idAt), bytes.readUInt8(idAt + 1)]));
  for (const subscriber of subscribers) writeDirectly(subscriber, bytes);
}

function broker(store: Store): (socket: Socket) => void {
  return (socket) =>
    onData(socket, (bytes) => {
      if (bytes[0] === PUBLISH) store(bytes, () => published(socket, bytes));
      if (bytes[0] === CONNECT) writeDirectly(socket, CONNACK);
      if (bytes[0] === DISCONNECT) socket.end();
      if (bytes[0] !== SUBSCRIBE) return;
      subscribers.add(socket.on('close', () => subscribers.delete(socket)));
      writeDirectly(socket, Buffer.from([0x90, 3, bytes.readUInt8(2), bytes.readUInt8(3), 1]));
    });
}

function role(): (socket: Socket) => void {
  if (file === undefined) return broker((_, stored) => stored());
  return standbyPort === undefined ? standby(file) : broker(onBothServers(file, Number(standbyPort)));
}

const server = createServer({ noDelay: true }, role());
server.listen(0, '127.0.0.1', 4096, () => {
  console.log((server.address() as AddressInfo).port); // it listens on a port
});
