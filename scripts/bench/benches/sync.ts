/**
 * Measures how long a server that was away needs until the pair is protected again, and how this affects
 * clients.
 */
import { rm } from 'node:fs/promises';
import { parseQuantity, SIZE_UNITS, type ServerName } from '../../../src/base/index.ts';
import type { PairUnderTest, ServerUnderTest } from '../../../test/support/processes/pair.ts';
import { fillState, rate, startTraffic } from '../background-load.ts';
import type { Bench } from '../bench.ts';
import { pairRoles, startedPair } from '../brokers.ts';
import { costOf, isLossless } from '../load.ts';
import { watch } from '../processes.ts';
import type { Sample } from '../report.ts';
import { sleep, type Session } from '../session.ts';

const BEFORE_MS = 4_000;
const SYNC_MS_MAX = 1_800_000;

export const sync: Bench = {
  name: 'sync',
  question:
    'How long does it take to synchronise a server that was away or has lost its store, and how does this affect clients?',
  setup:
    'A pair with constant traffic: 4 publishers with QoS 1 and 64 messages of 256 B in flight each send as fast as they get acknowledgements, to 4 durable subscribers. Delta: the standby is killed and returns after ten seconds. Full: the state holds 1 GiB (messages of 16 KiB for a session that is offline), the journal keeps nothing that is in the state, and the standby returns without its store.',
  unit: 'seconds, MB/s as reported by the servers, acknowledged messages per second',
  columns: {
    'protected after': 's from its start',
    synchronised: 's',
    size: 'MB',
    speed: 'MB/s',
    'clients before': '1/s',
    'clients, peer away': '1/s',
    'clients meanwhile': '1/s',
    'kept of before': '%',
    lost: '',
  },
  needsBuild: true,
  takesOthers: false,
  runs: 5,
  options: {
    away: { default: '10', text: 'seconds for which the standby is away (delta)' },
    state: { default: '1024', text: 'MiB of state (full)' },
  },
  async run(session) {
    await session.alternate([
      { name: 'delta', measure: () => delta(session) },
      { name: 'full', measure: () => full(session) },
    ]);
  },
};

async function delta(session: Session): Promise<Sample> {
  const { pair, active, passive, end } = await startedPair(session, ['journal.retain=100 GiB']);
  const sample = await measured(session, { pair, active, passive }, async () => {
    await sleep(session.either(session.number('away') * 1000, 2_000));
  });
  await end();
  return sample;
}

async function full(session: Session): Promise<Sample> {
  const { pair, active, passive, end } = await startedPair(session, ['journal.retain=0']);
  await fillState(session, pair, active);
  const sample = await measured(session, { pair, active, passive }, async () => {
    await rm(pair.storePath(passive), { recursive: true });
  });
  await end();
  return sample;
}

type Parts = Readonly<{ pair: PairUnderTest; active: ServerName; passive: ServerName }>;

/**
 * Under load, kills the standby, runs `meanwhile`, starts the standby again, and waits until the pair is
 * protected.
 */
async function measured(
  session: Session,
  { pair, active, passive }: Parts,
  meanwhile: () => Promise<void>,
): Promise<Sample> {
  const traffic = await startTraffic(session, pair, active);
  const before = process.hrtime.bigint();
  await sleep(session.either(BEFORE_MS, 1_000));
  const killed = process.hrtime.bigint();
  pair.server(passive).kill('SIGKILL');
  await pair.server(passive).ended;
  await pair.waitForState(active, 'STANDALONE');
  const alone = process.hrtime.bigint();
  await meanwhile();
  const started = process.hrtime.bigint();
  // Uses the figures of the active server, because the standby does not know the size of a delta in advance.
  const server = pair.server(active);
  const from = server.lines.length;
  pair.start(passive);
  const cost = watch(await pairRoles(pair, { active, passive }));
  await told(pair, server, from, /ynchronisation .*begins/);
  const begun = process.hrtime.bigint();
  const line = await told(pair, server, from, /ynchronisation .*has ended/);
  const ended = process.hrtime.bigint();
  await pair.waitUntilProtected(SYNC_MS_MAX);
  const protectedAt = process.hrtime.bigint();
  const processes = cost();
  const found = await traffic.finish();
  if (!isLossless(found)) process.exitCode = 1;
  const [, size = '', time] = /has ended: (.+) in ([\d.]+) s/.exec(line) ?? [];
  const [megabytes, seconds] = [(parseQuantity(size, SIZE_UNITS, 1)[0] ?? NaN) / 1e6, Number(time)];
  const rates = { before: rate(found, before, killed), meanwhile: rate(found, begun, ended) };
  return {
    figures: {
      'protected after': Number(protectedAt - started) / 1e9,
      synchronised: seconds,
      size: megabytes,
      // The log line is rounded to tenths of a second.
      speed: megabytes / Math.max(seconds, Number(ended - begun) / 1e9),
      'clients before': rates.before,
      'clients, peer away': rate(found, alone, started),
      'clients meanwhile': rates.meanwhile,
      'kept of before': (rates.meanwhile / rates.before) * 100,
      lost: found.lost,
    },
    processes: { ...processes, load: costOf(found) },
  };
}

const told = (pair: PairUnderTest, server: ServerUnderTest, from: number, pattern: RegExp): Promise<string> =>
  pair.until(
    `a line ${String(pattern)}`,
    async () => server.lines.slice(from).find((line) => pattern.test(line)) ?? null,
    SYNC_MS_MAX,
  );
