/**
 * What the stores of release 0.6.0 have besides: an operator's grants, STOMP's two kinds of durable subscription, of
 * which one has a selector that converts text, and the queue of a virtual topic.
 */
import { on } from 'node:events';
import { connect } from 'node:net';
import type { ServerName } from '../../../src/base/index.ts';
import { frame } from '../../support/memory/stomp-client.ts';
import type { PairUnderTest } from '../../support/processes/pair.ts';
import { USER } from './contents.ts';

export const GRANTS = { operator: 'desk', read: 'label*', manage: 'parcels' } as const;

/** The client ID, and the headers of SUBSCRIBE. */
const CONSUMERS = {
  named: ['scales', 'destination:/topic/weights|activemq.subscriptionName:heavy|selector:kg > 9'],
  shared: [null, 'destination:/topic/weights|durable:true|auto-delete:false'],
  virtual: [null, 'destination:/queue/Consumer.billing.VirtualTopic.weights'],
} as const;
type Consumer = keyof typeof CONSUMERS;

/** What `readStomp` returns. */
export const STOMP_GETS: Record<Consumer, string[]> = {
  named: ['old 10', 'new 10'],
  shared: ['old 2', 'old 10', 'new 2', 'new 10'],
  virtual: ['old 2', 'old 10', 'new 2', 'new 10'],
};

export async function fillGrants(pair: PairUnderTest, active: ServerName): Promise<void> {
  const words = [GRANTS.operator, '--read', GRANTS.read, '--manage', GRANTS.manage, '--yes'];
  const { code, output } = await pair.run('operator token --on', active, words);
  if (code !== 0) throw new Error(output);
}

export async function fillStomp(port: number): Promise<void> {
  for (const consumer of Object.keys(CONSUMERS) as Consumer[]) await consume(port, consumer, 0);
  await weigh(port, 'old');
}

/** Sends further messages while no consumer is connected, and then reads all. */
export async function readStomp(port: number): Promise<typeof STOMP_GETS> {
  await weigh(port, 'new');
  const read = (consumer: Consumer): Promise<string[]> =>
    consume(port, consumer, STOMP_GETS[consumer].length);
  return { named: await read('named'), shared: await read('shared'), virtual: await read('virtual') };
}

function consume(port: number, consumer: Consumer, count: number): Promise<string[]> {
  const [clientId, headers] = CONSUMERS[consumer];
  return session(port, clientId, [frame(`SUBSCRIBE|id:all|${headers}`)], count);
}

async function weigh(port: number, when: string): Promise<void> {
  const sends = ['weights', 'VirtualTopic.weights'].flatMap((topic) =>
    [2, 10].map((kg) => frame(`SEND|destination:/topic/${topic}|persistent:true|kg:${kg}`, `${when} ${kg}`)),
  );
  await session(port, null, sends, 0);
}

/** Sends the frames, and disconnects after `count` messages. Returns their bodies. */
async function session(
  port: number,
  clientId: string | null,
  frames: readonly string[],
  count: number,
): Promise<string[]> {
  const socket = connect(port, '127.0.0.1').setEncoding('utf8');
  const login = `login:${USER.username}|passcode:${USER.password}`;
  const disconnect = frame('DISCONNECT|receipt:end');
  socket.write(
    frame(`CONNECT|accept-version:1.2|${login}${clientId === null ? '' : `|client-id:${clientId}`}`),
  );
  const bodies: string[] = [];
  let rest = '';
  for await (const [text] of on(socket, 'data')) {
    const received = (rest + String(text)).split('\0');
    rest = received.pop() ?? '';
    for (const one of received.map((each) => each.trimStart())) {
      if (one.startsWith('ERROR')) throw new Error(one);
      if (one.startsWith('RECEIPT')) {
        socket.destroy();
        return bodies;
      }
      if (one.startsWith('CONNECTED')) socket.write(frames.join(''));
      else bodies.push(one.slice(one.indexOf('\n\n') + 2));
      if (bodies.length === count) socket.write(disconnect);
    }
  }
  return bodies;
}
