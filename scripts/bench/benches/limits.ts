/** Measures how much memory a server needs if a consumer stops reading. */
import { generate } from 'mqtt-packet';
import type { Bench } from '../bench.ts';
import { startedPair } from '../brokers.ts';
import { client } from '../clients.ts';
import { memoryMiB, watch } from '../processes.ts';
import type { Sample } from '../report.ts';
import { sleep, type Session } from '../session.ts';

const WINDOW = 200;
const SETTLING_MS = 5_000;
const POLL_MS = 250;

/** The defaults, because other benchmarks set higher limits. Stalls are detected within the measured time. */
const SETTINGS = ['mqtt.queueMessagesMax=1000000', 'mqtt.queueSizeMax=1 GiB', 'mqtt.stallTimeout=20000'];
const CONSUMERS = [
  [256, 0],
  [256, 1],
  [65_536, 0],
  [65_536, 1],
] as const;

export const limits: Bench = {
  name: 'limits',
  question: 'How much memory does a server need if a subscriber stops reading?',
  setup:
    'A new pair for each run. Its limits are the defaults, except that it detects stalled clients after 20 s. The benchmark reads the resident memory of the active server four times a second. The subscriber subscribes and then reads nothing. A publisher sends QoS 1 messages as fast as it gets acknowledgements, 200 at a time. The benchmark `connections` measures idle connections.',
  unit: 'MiB resident; messages per second',
  columns: {
    acknowledged: '1/s',
    before: 'MiB',
    highest: 'MiB',
    'at the end': 'MiB',
    'disconnected (LS_STALLED)': '1: yes',
  },
  needsBuild: true,
  takesOthers: false,
  runs: 5,
  options: { seconds: { default: '60', text: 'seconds for which the publisher sends' } },
  async run(session) {
    await session.alternate(
      CONSUMERS.map(([bytes, qos]) => ({
        name: `consumer with QoS ${qos} of ${bytes} B`,
        measure: () => stalled(session, bytes, qos),
      })),
    );
  },
};

async function stalled(session: Session, payloadBytes: number, qos: 0 | 1): Promise<Sample> {
  const { pair, active, roles, end } = await startedPair(session, SETTINGS);
  const { pid } = pair.server(active);
  const port = pair.ports[active].mqtt;
  const resident = (): number => memoryMiB(pid, 'VmRSS');
  const before = resident();
  const cost = watch(await roles());
  const slow = await client(port, 'stalled', 5);
  const v5 = { protocolVersion: 5 } as const;
  const subscription = { topic: 'bench', qos, nl: false, rap: false, rh: 0 } as const;
  slow.write(generate({ cmd: 'subscribe', messageId: 1, subscriptions: [subscription] }, v5));
  await sleep(500);
  slow.pause();
  let [acked, id] = [0, 0];
  const payload = Buffer.alloc(payloadBytes, 'x');
  const publish = (): void => {
    id = (id % 65_535) + 1;
    const packet = { cmd: 'publish', topic: 'bench', payload, qos: 1, messageId: id } as const;
    writer.write(generate({ ...packet, retain: false, dup: false }, v5));
  };
  let isStopped = false;
  const writer = await client(port, 'writer', 5, (packet) => {
    if (packet.cmd !== 'puback') return;
    acked += 1;
    if (!isStopped) publish();
  });
  for (let n = 0; n < WINDOW; n += 1) publish();
  const began = performance.now();
  const until = began + session.either(session.number('seconds'), 3) * 1000;
  let highest = before;
  while (performance.now() < until) {
    highest = Math.max(highest, resident());
    await sleep(POLL_MS);
  }
  isStopped = true;
  const acknowledged = acked / ((performance.now() - began) / 1000);
  const isEnded = pair.server(active).lines.some((text) => text.includes('LS_STALLED'));
  const processes = cost();
  const messages = acked;
  await sleep(SETTLING_MS);
  const atEnd = resident();
  writer.destroy();
  slow.destroy();
  await end();
  return {
    figures: {
      acknowledged,
      before,
      highest,
      'at the end': atEnd,
      'disconnected (LS_STALLED)': isEnded ? 1 : 0,
    },
    processes,
    messages,
  };
}
