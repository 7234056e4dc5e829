/**
 * The same conversations over TCP with real servers, on many sockets at the same time, with MQTT.js clients
 * as bystanders. The seed determines what is sent, but not the order in which it reaches the server. It is a
 * finding if a bystander is disturbed, if an answer is invalid, or if the server stops or reports an internal
 * error.
 */
import { readFile } from 'node:fs/promises';
import { SimRandom } from '../../src/verify/simulator/time/sim-random.ts';
import { corpusFrom } from '../core/mqtt/mutations.ts';
import type { PairUnderTest, ServerUnderTest } from '../support/processes/pair.ts';
import { ResponseChecker } from './response-checker.ts';
import { RealBystanders } from './real-bystanders.ts';
import { SocketWire } from './socket-wire.ts';
import { emptyTotals, FuzzClient, type FuzzTotals } from './fuzz-client.ts';

/**
 * The limits are small, so that all of them are reached and old sessions end soon. The timeouts are long,
 * because a busy machine is not a finding.
 */
export const ATTACKED = [
  'mqtt.packetSizeMax=1024',
  'mqtt.queueMessagesMax=1000',
  'mqtt.queueWhenFull=dropOldest',
  'mqtt.sessionExpiryMax=20',
  'mqtt.backlogSizeMax=65536',
  'timing.peerTimeout=10000',
  'timing.ackTimeout=15000',
] as const;
const PACKET_SIZE_MAX = 1024;
const SOCKETS = 16;
/** A client without an answer continues after this time. */
const PAUSE_MS = 4;
const INNER_FAULT = /unhandled|uncaught|assert|LS_INTERNAL|\bat .*\.js:\d+/i;

export type AttackTally = FuzzTotals & {
  bystanding: number;
  /** Resident set of the server (MiB). */
  resident: Readonly<{ before: number; after: number }>;
  findings: string[];
};

/** `packets`: minimum number of corrupt packets for the active server. */
export async function attack(
  deps: Readonly<{
    pair: PairUnderTest;
    server: ServerUnderTest;
    seed: number;
    packets: number;
    progress?: (tally: AttackTally) => void;
  }>,
): Promise<AttackTally> {
  const { pair, server, seed, packets, progress } = deps;
  const address = { host: pair.hosts[server.name].host, port: pair.ports[server.name].mqtt };
  const before = await resident(server);
  const tally: AttackTally = {
    ...emptyTotals(),
    bystanding: 0,
    resident: { before, after: before },
    findings: [],
  };
  const from = server.lines.length;
  const finding = (what: string): void => void tally.findings.push(what);
  const isStopped = (): boolean => tally.mutated >= packets || tally.findings.length > 0;
  void server.ended.then((code) => finding(`the server has stopped: ${code}`));

  const bystanders = new RealBystanders(address, finding);
  const standing = bystanders.run().catch((failure: unknown) => finding(String(failure)));
  let told = 0;
  const lane = async (n: number): Promise<void> => {
    const random = new SimRandom(seed + n);
    const corpus = await corpusFrom(seed + n);
    while (!isStopped()) {
      const checker = new ResponseChecker(PACKET_SIZE_MAX, new Set());
      const wake = { now: (): void => undefined };
      const hear = (bytes: Buffer): void => {
        try {
          talker.receive(bytes);
        } catch (failure) {
          finding(String(failure));
        }
        wake.now();
      };
      const wire = new SocketWire(address, random.chance(0.15) ? null : hear);
      const talker: FuzzClient = new FuzzClient({ random, wire, checker, corpus, tally });
      while (wire.isOpen && !isStopped()) {
        talker.act();
        await new Promise<void>((resolve) => {
          const timer = setTimeout(resolve, PAUSE_MS);
          wake.now = () => {
            clearTimeout(timer);
            resolve();
          };
        });
      }
      wire.abandon();
      await wire.closed;
      if (tally.mutated - told >= PROGRESS) {
        told = tally.mutated;
        tally.bystanding = bystanders.taken;
        tally.resident = { before, after: await resident(server) };
        progress?.(tally);
      }
    }
  };
  await Promise.all(Array.from({ length: SOCKETS }, (_, n) => lane(n)));
  bystanders.stop();
  await standing;
  if (tally.findings.length === 0)
    await gone(pair, server, bystanders.count).catch((failure: unknown) => finding(String(failure)));
  tally.bystanding = bystanders.taken;
  tally.resident = { before, after: await resident(server) };
  const faults = server.lines.slice(from).filter((line) => INNER_FAULT.test(line));
  for (const line of faults) finding(`the server says: ${line}`);
  await bystanders.end();
  return tally;
}

const PROGRESS = 5_000;

/** The fuzzing clients have no connections left. */
async function gone(pair: PairUnderTest, { name }: ServerUnderTest, clients: number): Promise<void> {
  await pair.until(`no more than ${clients} clients`, async () =>
    (await pair.status(name))?.clients === clients ? true : null,
  );
}

async function resident({ pid }: ServerUnderTest): Promise<number> {
  const status = await readFile(`/proc/${pid}/status`, 'utf8').catch(() => '');
  return Number(/VmRSS:\s+(\d+) kB/.exec(status)?.[1] ?? 0) / 1024;
}
