/** A large state, and constant traffic beside it, for benchmarks of what a pair does in the background. */
import type { ServerName } from '../../src/base/index.ts';
import type { PairUnderTest } from '../../test/support/processes/pair.ts';
import { startLoad, type LoadReport } from './load.ts';
import { publishAll, subscribed } from './mqtt-load.ts';
import { sleep, type Session } from './session.ts';

const SERIES_MS = 50;
const PUBLISHERS = 4;
const WINDOW = 64;
/** By then, a checkpoint is complete, and the journal has little that is also in the state. */
const RESTING_MS = 7_000;
const BULK_BYTES = 16_384;
const BULK_WINDOW = 200;
/** The load never lasts this long. */
const LOAD_SECONDS_MAX = 3_600;
const MIB = 1024 * 1024;

/** Queues as many MiB as the option `state` says. */
export async function fillState(session: Session, pair: PairUnderTest, active: ServerName): Promise<void> {
  const port = pair.ports[active].mqtt;
  const count = (session.either(session.number('state'), 200) * MIB) / BULK_BYTES;
  await subscribed(port, 'away', 'bulk');
  session.progress('filling the state');
  const bulk = { topic: 'bulk', size: BULK_BYTES, count, window: BULK_WINDOW };
  await publishAll(port, bulk, () => undefined);
  await sleep(RESTING_MS);
}

export async function startTraffic(
  session: Session,
  pair: PairUnderTest,
  active: ServerName,
): Promise<ReturnType<typeof startLoad>> {
  const traffic = startLoad(session, {
    endpoints: [`${pair.hosts[active].host}:${pair.ports[active].mqtt}`],
    publishers: PUBLISHERS,
    subscribers: PUBLISHERS,
    window: WINDOW,
    seconds: LOAD_SECONDS_MAX,
    more: ['--series', SERIES_MS],
  });
  await pair.until('clients', async () =>
    ((await pair.status(active))?.clients ?? 0) >= 2 * PUBLISHERS ? true : null,
  );
  await sleep(1_000);
  return traffic;
}

/** Returns the acknowledgements per second between two moments. */
export function rate({ series = [], beginNs = '0' }: LoadReport, from: bigint, to: bigint): number {
  const index = (at: bigint): number => Number(at - BigInt(beginNs)) / 1e6 / SERIES_MS;
  const [first, last] = [
    Math.floor(index(from)),
    Math.max(Math.floor(index(from)) + 1, Math.ceil(index(to))),
  ];
  const acked = series.slice(first, last).reduce((a, b) => a + b, 0);
  return acked / (((last - first) * SERIES_MS) / 1000);
}
