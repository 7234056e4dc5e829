/**
 * Clients with both servers, as their users run them: MQTT.js, Eclipse Paho for Python, and Debian's
 * mosquitto. Senders publish streams of numbered messages. Receivers have durable sessions and get the
 * streams of all senders.
 */
import type { MqttClient } from 'mqtt';
import { expect, onTestFinished } from 'vitest';
import { connected, Publisher, Subscriber, type Inbox, type Stream } from './mqtt-js.ts';
import type { ClientProcess } from '../processes/client-process.ts';
import type { Listener, PairAddresses, Version } from './pair-addresses.ts';

export type Receiver = Inbox &
  Readonly<{
    name: string;
    /** The QoS of its subscription. */
    qos: 1 | 2;
    /** For each connection, whether the server had its session; null if the client does not report this. */
    sessions: readonly boolean[] | null;
  }>;

/** A stream, with the guarantees that apply to it. */
export type DeliveryGuarantee = Readonly<{ stream: Stream; isOnce: boolean; isOrdered: boolean }>;

export type Sender = Readonly<{
  promised: readonly DeliveryGuarantee[];
  sessions: readonly boolean[] | null;
  /** Stops sending. Resolves when the client has ended and reports that everything is acknowledged. */
  finish: () => Promise<void>;
}>;

const PER_SECOND = 5;
/** For a publisher that is told what to send. */
const IN_FLIGHT_MAX = 10;

class Numbered implements Stream {
  readonly id: string;
  readonly acked = new Map<number, number>();
  sent = 0;

  constructor(id: string) {
    this.id = id;
  }

  next(): string {
    this.sent += 1;
    return `${this.id}:${this.sent}`;
  }

  ack(number: number): void {
    this.acked.set(number, performance.now());
  }
}

function sessionsOf(client: MqttClient): boolean[] {
  const sessions: boolean[] = [];
  client.on('connect', ({ sessionPresent }) => sessions.push(sessionPresent));
  return sessions;
}

/** Connections that a program reports in lines such as `connected host:port 1`. */
function sessionsSaid(program: ClientProcess): boolean[] {
  const sessions: boolean[] = [];
  program.onLine((line) => {
    const [word, , present] = line.split(' ');
    if (word === 'connected') sessions.push(present === '1');
  });
  return sessions;
}

/** Messages that a program reports in lines such as `got id:number`. */
function inboxSaid(program: ClientProcess): Map<string, number[]> {
  const received = new Map<string, number[]>();
  program.onLine((line) => {
    const [, id, number] = /^got (.+):(\d+)$/.exec(line) ?? [];
    if (id === undefined) return;
    const numbers = received.get(id) ?? [];
    numbers.push(Number(number));
    received.set(id, numbers);
  });
  return received;
}

export const jsReceiver =
  (listener: Listener) =>
  async (servers: PairAddresses, version: Version, certificate: Buffer): Promise<Receiver> => {
    const name = `in-js-${listener}-${version}`;
    const subscriber = new Subscriber(servers.pair, name, servers.options(listener, version, certificate));
    onTestFinished(() => subscriber.end());
    const sessions = sessionsOf(subscriber.client);
    await subscriber.granted(2);
    return { name, qos: 2, received: subscriber.received, sessions };
  };

export const jsSender =
  (listener: Listener, qos: 1 | 2) =>
  async (servers: PairAddresses, version: Version, certificate: Buffer): Promise<Sender> => {
    const id = `js-${listener}-${version}-${qos}`;
    const publisher = new Publisher(servers.pair, id, 1, servers.options(listener, version, certificate));
    onTestFinished(() => publisher.end());
    publisher.qos = qos;
    const sessions = sessionsOf(publisher.client);
    await connected(publisher.client);
    publisher.start(PER_SECOND);
    const promised = [{ stream: publisher, isOnce: qos === 2, isOrdered: true }];
    return { promised, sessions, finish: () => publisher.finish() };
  };

export async function pahoReceiver(servers: PairAddresses, version: Version): Promise<Receiver> {
  const name = `in-paho-${version}`;
  const program = servers.paho('subscribe', version, name);
  const [received, sessions] = [inboxSaid(program), sessionsSaid(program)];
  await program.waitForLine('subscribed');
  return { name, qos: 2, received, sessions };
}

export async function pahoSender(servers: PairAddresses, version: Version): Promise<Sender> {
  const id = `paho-${version}`;
  const streams = [new Numbered(`${id}-1`), new Numbered(`${id}-2`)];
  const program = servers.paho('publish', version, id);
  const sessions = sessionsSaid(program);
  program.onLine((line) => {
    const [, word, stream, number] = /^(sent|acked) (.+):(\d+)$/.exec(line) ?? [];
    const of = streams.find((each) => each.id === stream);
    if (of === undefined) return;
    if (word === 'sent') of.sent = Number(number);
    else of.ack(Number(number));
  });
  const finish = async (): Promise<void> => {
    program.writeLine('finish');
    expect(await program.ended, program.stderr).toBe(0);
  };
  const promised = streams.map((stream, n) => ({ stream, isOnce: n === 1, isOrdered: true }));
  return { promised, sessions, finish };
}

/**
 * `mosquitto_sub` with a host name that stands for both servers. It tries both after each disconnection. With
 * QoS 1, because libmosquitto keeps a second copy of a QoS 2 message that is repeated after reconnecting, and
 * counts it for its receive maximum (eclipse-mosquitto/mosquitto#1751).
 */
export async function mosquittoReceiver(servers: PairAddresses, version: Version): Promise<Receiver> {
  const name = `in-mosquitto-${version}`;
  const line = `exec mosquitto_sub $BOTH -i ${name} -c -k 10 -q 1 -t 'orders/#' -d -F 'got %p'`;
  const program = servers.shell(line, version);
  const received = inboxSaid(program);
  await program.waitForLine('Subscribed');
  return { name, qos: 1, received, sessions: null };
}

/** Tries each message at both addresses in turn until it is acknowledged. */
const ONE_BY_ONE = `while read -r message; do
  until timeout 3 mosquitto_pub $PRIMARY -q 1 -t "$TOPIC" -m "$message" ||
    timeout 3 mosquitto_pub $SECONDARY -q 1 -t "$TOPIC" -m "$message"
  do sleep 0.2; done
  echo "acked $message"
done`;

/** `mosquitto_pub` for each message, in a shell loop with both addresses. */
export async function loopSender(servers: PairAddresses, version: Version): Promise<Sender> {
  const stream = new Numbered(`loop-${version}`);
  const program = servers.shell(`TOPIC=orders/${stream.id}\n${ONE_BY_ONE}`, version);
  let isFinished = false;
  const next = (): void => (isFinished ? program.closeInput() : program.writeLine(stream.next()));
  program.onLine((line) => {
    stream.ack(Number(line.split(':')[1]));
    next();
  });
  next();
  const finish = async (): Promise<void> => {
    isFinished = true;
    expect(await program.ended, program.stderr).toBe(0);
  };
  return { promised: [{ stream, isOnce: false, isOrdered: true }], sessions: null, finish };
}

/**
 * One `mosquitto_pub -l` for all messages, with a host name that stands for both servers. It reports
 * acknowledgements only by its exit code. Until then, a message counts as acknowledged when `witness` has it.
 * Lines that arrive while it waits for the CONNACK are sent before repeated ones, so it does not keep the
 * order.
 */
export const linesSender =
  (witness: Receiver | undefined) =>
  async (servers: PairAddresses, version: Version): Promise<Sender> => {
    const stream = new Numbered(`lines-${version}`);
    const line = `exec mosquitto_pub $BOTH -i ${stream.id} -c -k 10 -q 2 -t orders/${stream.id} -l`;
    const program = servers.shell(line, version);
    const pump = setInterval(() => {
      for (const number of witness?.received.get(stream.id) ?? []) stream.ack(number);
      if (stream.sent - stream.acked.size < IN_FLIGHT_MAX) program.writeLine(stream.next());
    }, 1000 / PER_SECOND);
    onTestFinished(() => clearInterval(pump));
    const finish = async (): Promise<void> => {
      clearInterval(pump);
      program.closeInput();
      expect(await program.ended, program.stderr).toBe(0);
      for (let number = 1; number <= stream.sent; number += 1) stream.ack(number);
    };
    return { promised: [{ stream, isOnce: true, isOrdered: false }], sessions: null, finish };
  };
