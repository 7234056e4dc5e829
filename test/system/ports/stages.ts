/** The stages that a connection goes through before its login, and a client that can stop at any of them. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { connect as connectTls, type ConnectionOptions } from 'node:tls';
import { Sender } from 'ws';
import { encodeCommand, wireFormatInfo } from '../../../src/core/openwire/index.ts';
import * as inputs from './inputs.ts';

/** `carrier`: the TCP connection, or TLS on it. `wrap`: makes a WebSocket's frame of bytes, if it is one. */
export type Client = Readonly<{ tcp: Socket; carrier: Socket; wrap: (bytes: Buffer) => Buffer }>;

/** `opening`: what a client sends first in this stage. `pass` goes through it; the last stage has none. */
export type Stage = Readonly<{ name: string; opening: Buffer; pass?: (client: Client) => Promise<Client> }>;

const stage = (name: string, opening: Buffer, isAnswered: boolean): Stage => ({
  name,
  opening,
  pass: async (client) => {
    client.carrier.write(client.wrap(opening));
    if (isAnswered) await beforeEnd(client.carrier, 'data');
    return client;
  },
});

export const PROXY = stage('the PROXY header', inputs.PROXY_HEADER, false);

export const tls = (options: ConnectionOptions): Stage => ({
  name: 'TLS',
  opening: inputs.CLIENT_HELLO,
  pass: async (client) => {
    const carrier = connectTls({ ...options, socket: client.tcp, host: '127.0.0.1' });
    await beforeEnd(
      carrier.on('error', () => undefined),
      'secureConnect',
    );
    return { ...client, carrier: carrier.resume() };
  },
});

export const WEB_SOCKET: Stage = {
  name: 'the upgrade',
  opening: inputs.UPGRADE,
  pass: async (client) => {
    client.carrier.write(inputs.UPGRADE);
    const [answer] = await beforeEnd(client.carrier, 'data');
    if (!String(answer).startsWith('HTTP/1.1 101')) throw new Error(`no upgrade: ${String(answer)}`);
    const options = { opcode: 2, fin: true, mask: true, readOnly: true };
    return { ...client, wrap: (bytes) => Buffer.concat(Sender.frame(bytes, options)) };
  },
};

export const LOGINS = {
  mqtt: [{ name: 'CONNECT', opening: inputs.MQTT_CONNECT }],
  amqp: [
    stage('the header of SASL', inputs.SASL_HEADER, true),
    stage('SASL', inputs.SASL_INIT, true),
    stage('the header of AMQP', inputs.AMQP_HEADER, false),
    { name: 'open', opening: inputs.AMQP_OPEN },
  ],
  openwire: [
    stage('WireFormatInfo', encodeCommand(wireFormatInfo(30_000)), true),
    {
      name: 'ConnectionInfo',
      opening: encodeCommand({
        kind: 'ConnectionInfo',
        connectionId: { kind: 'ConnectionId', connection: 'c' },
      }),
    },
  ],
  stomp: [{ name: 'CONNECT', opening: Buffer.from('CONNECT\naccept-version:1.2\n\n\0') }],
  backchannel: [WEB_SOCKET, { name: 'the proof', opening: Buffer.from('{"proof":"0"}') }],
  http: [
    stage('the request', inputs.SIGN_IN_HEAD, false),
    { name: 'the body', opening: inputs.SIGN_IN_BODY },
  ],
} as const satisfies Record<string, readonly Stage[]>;

/** Connects, and goes through these stages. The client never closes its side by itself. */
export async function clientAfter(port: number, stages: readonly Stage[]): Promise<Client> {
  const tcp = connect({ host: '127.0.0.1', port, allowHalfOpen: true, noDelay: true });
  await once(
    tcp.on('error', () => undefined),
    'connect',
  );
  let client: Client = { tcp, carrier: tcp, wrap: (bytes) => bytes };
  for (const { pass } of stages) client = (await pass?.(client)) ?? client;
  client.carrier.resume();
  return client;
}

const beforeEnd = (socket: Socket, event: string): Promise<unknown[]> =>
  new Promise((resolve, reject) => {
    const ended = (): void => reject(new Error(`the server closed a sound connection before ${event}`));
    socket
      .once(event, (...values: unknown[]) => resolve(values))
      .once('end', ended)
      .once('close', ended);
  });
