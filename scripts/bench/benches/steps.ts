/** Splits the wait after `kill -9` into the steps of a takeover. */
import type { PairUnderTest } from '../../../test/system/pair.ts';
import type { Bench } from '../bench.ts';
import { endpointsFrom, startedPair } from '../brokers.ts';
import { isSound, startLoad } from '../load.ts';
import type { Sample } from '../report.ts';
import type { Session } from '../session.ts';
import { flowing, RATE } from './gap.ts';

/** The facts that end the standby's steps, as its log names them, with the name of each step. */
const STEPS = {
  channelLost: 'noticing',
  gatewayAnswered: 'gateway',
  journalRested: 'journal',
  lockTaken: 'lock',
  recordWritten: 'record',
  epochOpened: 'first entry',
} as const;
const COLUMNS = [...Object.values(STEPS), 'CONNACK', 'PUBACK', 'until active', 'all'];

export const steps: Bench = {
  name: 'steps',
  question: 'What do clients wait for after `kill -9` of the active server?',
  setup:
    'The traffic of `gap`, without and with a thousand more durable clients. Each column is the time from the end of the step before it. `noticing` lasts until the standby sees the backchannel close. `CONNACK` and `PUBACK` are the first ones that the publisher gets. It counts from its last acknowledgement, up to 2 ms before the kill. The times of the standby come from its log at the level `debug`, which makes it a little slower.',
  unit: 'ms',
  columns: Object.fromEntries(COLUMNS.map((name) => [name, 'ms'])),
  needsBuild: true,
  takesOthers: false,
  runs: 11,
  options: {},
  async run(session) {
    const { pair } = await startedPair(session, ['log.level=debug', 'log.format=json']);
    await session.alternate(
      [0, 1_000].map((clients) => ({
        name: `${clients} more clients`,
        measure: () => killed(session, pair, clients),
      })),
    );
  },
};

async function killed(session: Session, pair: PairUnderTest, clients: number): Promise<Sample> {
  const { active, passive } = await pair.protected();
  const endpoints = endpointsFrom(pair, active);
  const more = ['--idle', clients];
  const traffic = startLoad(session, { mode: 'failover', endpoints, seconds: 3, rate: RATE, more });
  await flowing(pair, active, clients);
  const { lines } = pair.server(passive);
  const [from, killedAt] = [lines.length, Date.now()];
  pair.server(active).kill('SIGKILL');
  const found = await traffic.report;
  pair.start(active);
  if (!isSound(found)) process.exitCode = 1;
  const outage = found.outages?.find(({ role }) => role === 'pub');
  if (outage === undefined) throw new Error('the publisher was not disconnected');
  const logged = lines.slice(from).map((line) => JSON.parse(line) as { time: string; text: string });
  const standby = Object.keys(STEPS).map(
    (fact) => Date.parse(logged.find(({ text }) => text.startsWith(`${fact}:`))?.time ?? '') - killedAt,
  );
  // The publisher counts from its last acknowledgement, which came a moment before the kill.
  const ends = [...standby, outage.lastToDownMs + outage.downToUpMs, outage.lastToFirstMs];
  const times = [...ends.map((end, n) => end - (ends[n - 1] ?? 0)), standby.at(-1), ends.at(-1)];
  return { figures: Object.fromEntries(COLUMNS.map((name, n) => [name, times[n] ?? NaN])) };
}
