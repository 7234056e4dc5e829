/**
 * A pair with two releases. A table defines what the older one knows. The pair is protected. If the newer
 * release has something new, this breaks the pair without rule Formats, but not with it. Source: PROTOCOL.md
 * §2 Formats.
 *
 * @module-tag slow
 */
import { expect, test } from 'vitest';
import { formatsOf, type Frame, type StoreFormats } from '../../../src/core/pair/index.ts';
import { FORMATS } from '../../../src/core/pair/index.ts';
import { keyValuesIn, putKeyValue } from '../../../src/core/replication/index.ts';
import { ByteWriter, type ServerName } from '../../../src/base/index.ts';
import type { Channel } from '../../../src/ports/index.ts';
import { SIM_QUEUES } from '../../../src/verify/simulator/clients/queue-clients.ts';
import {
  firstRelease,
  secondRelease,
  thirdRelease,
  CURRENT_RELEASE,
  type SimRelease,
} from '../../../src/verify/simulator/pair/sim-release.ts';
import type { ServerCore } from '../../../src/runtime/server/index.ts';
import { BY_SEED, drawRunPlan } from '../../../src/verify/simulator/runs/run-plan.ts';
import { NO_EXTRAS, simulate } from '../../../src/verify/simulator/runs/simulate.ts';
import { SimRandom } from '../../../src/verify/simulator/time/sim-random.ts';
import { forms } from '../../support/forms.ts';
import { LONG_MS, TestPair } from '../../support/memory/test-pair.ts';

/** The short forms, with one seed, have only the clients that they need. */
const optionsFor = (seeds: number) =>
  seeds === 1 ? { ...NO_EXTRAS, safetyMs: 10_000, faultEveryMs: 1_500 } : { safetyMs: 40_000 };

for (const { count, tags } of forms(1, 10))
  test.each(['primary', 'secondary'] as const)(
    `with an older %s nothing that was acknowledged is lost, and the pair heals, in ${count} seeds (Formats, Ack, Claim)`,
    { tags },
    async (older) => {
      for (let seed = 1; seed <= count; seed += 1) {
        const { broken, trace } = await simulate(seed, {
          ...optionsFor(count),
          older,
          lasting: seed % 2 === 0 ? 'any' : 'none',
        });
        expect(
          broken === null
            ? null
            : [`seed ${seed}: ${broken.promise}: ${broken.what}`, ...trace.slice(-30)].join('\n'),
        ).toBe(null);
      }
    },
  );

/** Returns seeds in which that server has this release: 7 is 0.7.0. */
const seedsWith = (older: 'primary' | 'secondary', release: number): number[] =>
  Array.from({ length: 100 }, (_, n) => n + 1).filter(
    (seed) => drawRunPlan(seed, new SimRandom(seed), { ...BY_SEED, older }).older?.release === release,
  );

for (const { count, tags } of forms(1, 10))
  test.each(['primary', 'secondary'] as const)(
    `beside a %s of 0.3.0, MQTT is served, and JMS programs wait for its upgrade, in ${count} seeds (Formats)`,
    { tags },
    async (older) => {
      for (const seed of seedsWith(older, 3).slice(0, count)) {
        const { broken, story, jms } = await simulate(seed, {
          ...optionsFor(count),
          older,
          lasting: 'none',
          hasJms: true,
        });
        expect(broken, `seed ${seed}`).toBe(null);
        expect(story.join('\n')).toContain(`an operator upgrades the ${older}`);
        expect(jms['runs']).toBe(1);
      }
    },
  );

for (const { count, tags } of forms(1, 10))
  test.each([4, 5, 6, 7])(
    `beside a server of 0.%i.0, JMS programs and operators' queues work without an upgrade, in ${count} seeds (Formats)`,
    { tags },
    async (release) => {
      const older = 'secondary';
      for (const seed of seedsWith(older, release).slice(0, count)) {
        const choices = {
          ...optionsFor(count),
          older,
          lasting: 'none',
          hasJms: true,
          hasOperator: true,
        } as const;
        const { broken, story, jms } = await simulate(seed, choices);
        expect(broken, `seed ${seed}`).toBe(null);
        expect(story.join('\n')).toContain(`has release 0.${release}.0`);
        expect(story.join('\n')).not.toContain('an operator upgrades');
        expect(jms['runs']).toBe(1);
      }
    },
  );

/** The journal, store and backchannel of a future release, in which `frame` and `operation` are new. */
const later = (what: Readonly<{ frame?: string; operation?: string }>): SimRelease => ({
  ...CURRENT_RELEASE,
  formats: {
    knows: { backchannel: 2, journal: 2, store: 2 },
    frames: what.frame === undefined ? {} : { [what.frame]: 2 },
    operations: what.operation === undefined ? {} : { [what.operation]: 2 },
  },
});
/** The same release, but its developers forgot to raise the numbers. */
const careless: SimRelease = { ...CURRENT_RELEASE, formats: FORMATS };

const saying = (release: SimRelease, says: (frame: Frame) => Frame): SimRelease => ({
  ...release,
  channel: (inner): Channel => ({
    open: (events) => inner.open(events),
    send: (frame) => inner.send(says(frame)),
    backlog: () => inner.backlog(),
    drop: (why) => inner.drop(why),
    close: () => inner.close(),
  }),
});

const started = (secondary: SimRelease, primary: SimRelease): TestPair => {
  const pair = new TestPair({ releases: { primary, secondary } });
  pair.primary.start();
  pair.secondary.start();
  return pair;
};

const protects = (pair: TestPair, ms = LONG_MS): Promise<boolean> =>
  pair.until(() => pair.states === 'ACTIVE/PASSIVE', ms);

const serverOf = (pair: TestPair, name: ServerName): ServerCore => {
  const { server } = pair.machines[name];
  if (server === null) throw new Error(`no ${name} runs`);
  return server;
};

// A new frame --------------------------------------------------------------------------------------------------------------------

test('a new frame costs an older peer the connection again and again, unless it is only said to those who know it (Formats)', async () => {
  const older = firstRelease(['proofWanted']);
  expect(await protects(started(older, careless))).toBe(false);

  const unsaid = firstRelease(['cannotClaim']);
  const pair = started(unsaid, later({ frame: 'cannotClaim' }));
  expect(await protects(pair)).toBe(true);
  serverOf(pair, 'primary').pair.send({ type: 'cannotClaim', why: 'tried' });
  await pair.run(1_000);
  expect(pair.states).toBe('ACTIVE/PASSIVE');
  expect(pair.said('secondary: Primary Server is DEAD')).toBe(false);
});

// A new operation ----------------------------------------------------------------------------------------------------------------

/** Proposes the new operation if allowed, and otherwise an old one with the same meaning. */
function notes({ replication: { formats, pipeline } }: ServerCore): void {
  if (formats.mayPropose('barrier')) pipeline.propose({ type: 'barrier' }, null);
  else pipeline.propose({ type: 'settle', clientId: 'nobody', numbers: [] }, null);
}

test('a new operation ends an older passive, unless the serving server proposes a released one instead (Formats)', async () => {
  const older = firstRelease(['barrier']);
  const broken = started(older, careless);
  await broken.waitForStates('ACTIVE/PASSIVE');
  notes(serverOf(broken, 'primary'));
  expect(await broken.until(() => !broken.secondary.isRunning, 5_000)).toBe(true);

  const whole = started(older, later({ operation: 'barrier' }));
  await whole.waitForStates('ACTIVE/PASSIVE');
  notes(serverOf(whole, 'primary'));
  expect(await whole.until(() => !whole.secondary.isRunning, 5_000)).toBe(false);
  expect(whole.states).toBe('ACTIVE/PASSIVE');
});

test('a server refuses to propose what its peer may not know (Formats)', async () => {
  const pair = started(firstRelease(['barrier']), later({ operation: 'barrier' }));
  await pair.waitForStates('ACTIVE/PASSIVE');
  const { pipeline } = serverOf(pair, 'primary').replication;
  expect(() => pipeline.propose({ type: 'barrier' }, null)).toThrow('may not know');
});

test('two servers that know a new operation use it once both their stores say so, and an older one then has no part in the pair (Formats)', async () => {
  const release = later({ operation: 'barrier' });
  const pair = started(release, release);
  await pair.waitForStates('ACTIVE/PASSIVE');
  const { formats } = serverOf(pair, 'primary').replication;
  expect(formats.mayPropose('barrier')).toBe(false);
  let answer: string | null | undefined;
  void formats.raise('importedPasswords').then((why) => (answer = why));
  expect(await pair.until(() => answer !== undefined, 5_000)).toBe(true);
  expect(answer).toBe(null);
  expect(formats.mayPropose('barrier')).toBe(true);
  expect(serverOf(pair, 'secondary').replication.replica.store.uses.journal).toBe(2);

  // Its store is new, so only the rule can keep the older program out.
  const { primary } = pair;
  pair.secondary.crash();
  pair.secondary.wipe();
  await pair.waitForStates('STANDALONE/-');
  pair.secondary.install(firstRelease(['barrier']));
  pair.secondary.start();
  await pair.run(LONG_MS);
  expect(pair.states).toBe('STANDALONE/WAITING');
  expect(primary.server?.pair.context.met).not.toBe(null);
  const told = 'the secondary runs release 0.1.0';
  expect(pair.lines.filter(({ code }) => code === 'LS_PAIR_RELEASES').map(({ text }) => text)).toEqual([
    expect.stringContaining(told),
  ]);
  // The older console shows it as the reason for the peer's state.
  expect(
    pair.lines.some(({ text }) => text.startsWith('secondary: Primary Server') && text.includes(told)),
  ).toBe(true);

  pair.secondary.crash();
  pair.secondary.install(release);
  pair.secondary.start();
  await pair.waitForStates('ACTIVE/PASSIVE');
});

test('formats are not raised while the peer is away or too old, and the reason is said (Formats)', async () => {
  const pair = started(firstRelease(), later({}));
  await pair.waitForStates('ACTIVE/PASSIVE');
  const { formats } = serverOf(pair, 'primary').replication;
  expect(await formats.raise('importedPasswords')).toContain('release 0.1.0');
  pair.secondary.crash();
  await pair.waitForStates('STANDALONE/-');
  expect(await formats.raise('importedPasswords')).toContain('not connected');
  expect(formats.current.journal).toBe(1);
});

test.each<[string, string, StoreFormats, SimRelease, SimRelease]>([
  ['users whom Mosquitto has known', 'adopt', 'importedPasswords', firstRelease(), secondRelease()],
  ['declared queues', 'declareQueue', 'declaredQueues', secondRelease(), thirdRelease()],
  ['queues of operators', 'defineQueue', 'managedQueues', thirdRelease(), CURRENT_RELEASE],
  ['purges', 'purgeQueue', 'managedQueues', thirdRelease(), CURRENT_RELEASE],
])(
  '%s are refused beside a release that does not know them, and accepted beside one that does (Formats)',
  async (_, operation, wanted, older, newer) => {
    const beside = async (secondary: SimRelease): Promise<string | null> => {
      const pair = started(secondary, CURRENT_RELEASE);
      await pair.waitForStates('ACTIVE/PASSIVE');
      const { formats } = serverOf(pair, 'primary').replication;
      expect(formats.mayPropose(operation)).toBe(false);
      let answer: string | null | undefined;
      void formats.raise(wanted).then((why) => (answer = why));
      expect(await pair.until(() => answer !== undefined, 5_000)).toBe(true);
      expect(formats.mayPropose(operation)).toBe(answer === null);
      return answer ?? null;
    };
    expect(await beside(older)).toContain('does not support this');
    expect(await beside(newer)).toBeNull();
  },
);

/** Raises the formats of the primary to those of operators' queues. */
async function raiseForOperators(pair: TestPair): Promise<void> {
  let answer: string | null | undefined;
  void serverOf(pair, 'primary')
    .replication.formats.raise('managedQueues')
    .then((why) => (answer = why));
  await pair.until(() => answer !== undefined, LONG_MS);
  expect(answer).toBe(null);
}

const usesOf = (pair: TestPair, name: ServerName): StoreFormats =>
  serverOf(pair, name).replication.replica.store.uses;

test('a pair with queues keeps format 3 until it is raised, and then release 0.3.0 has no part in it (Formats)', async () => {
  const pair = new TestPair({ queues: SIM_QUEUES });
  pair.primary.start();
  pair.secondary.start();
  await pair.waitForStates('ACTIVE/PASSIVE');
  await pair.run(5_000);
  expect([usesOf(pair, 'primary'), usesOf(pair, 'secondary')]).toEqual([
    formatsOf('declaredQueues'),
    formatsOf('declaredQueues'),
  ]);
  await raiseForOperators(pair);
  expect(usesOf(pair, 'secondary')).toEqual(formatsOf('managedQueues'));

  pair.secondary.crash();
  pair.secondary.wipe();
  await pair.waitForStates('STANDALONE/-');
  pair.secondary.install(thirdRelease());
  pair.secondary.start();
  await pair.run(LONG_MS);
  expect(pair.states).toBe('STANDALONE/WAITING');
  expect(pair.lines.find(({ code }) => code === 'LS_PAIR_RELEASES')?.text).toContain('upgrade the secondary');
});

test('formats that are raised during a full synchronisation are recorded in the new store (Formats)', async () => {
  let held: Frame[] | null = [];
  let release = (): void => undefined;
  // Holds back the end of the snapshot.
  const slow: SimRelease = {
    ...CURRENT_RELEASE,
    channel: (inner) => ({
      open: (events) => inner.open(events),
      backlog: () => inner.backlog(),
      drop: (why) => inner.drop(why),
      close: () => inner.close(),
      send: (frame) => {
        if (held !== null && frame.type !== 'beat' && (frame.type === 'chunksEnd' || held.length > 0))
          held.push(frame);
        else inner.send(frame);
        release = () => {
          for (const one of held ?? []) inner.send(one);
          held = null;
        };
      },
    }),
  };
  const pair = started(CURRENT_RELEASE, slow);
  await pair.waitForStates('ACTIVE/PASSIVE');
  const client = await pair.client().connect();
  pair.secondary.crash();
  pair.secondary.wipe();
  await pair.waitForStates('STANDALONE/-');
  for (let n = 0; n < 200; n += 1) client.publish('x'.repeat(500));
  await pair.run(10_000);
  pair.secondary.start();
  expect(await pair.until(() => (held?.length ?? 0) > 0, LONG_MS)).toBe(true);
  await pair.run(100);
  await raiseForOperators(pair);
  release();
  await pair.waitForStates('ACTIVE/PASSIVE');
  expect(pair.lines.filter(({ text }) => text.includes('replaced by a full synchronisation'))).toHaveLength(
    1,
  );
  expect(usesOf(pair, 'secondary')).toEqual(formatsOf('managedQueues'));
});

// A new key of the record --------------------------------------------------------------------------------------------------------

const withKey = (frame: Frame): Frame =>
  frame.type === 'named' ? { ...frame, record: { ...frame.record, ...{ weather: 'fine' } } } : frame;
const withField = (frame: Frame): Frame =>
  frame.type === 'hello' ? { ...frame, hello: { ...frame.hello, ...{ weather: 'fine' } } } : frame;

async function restarts(pair: TestPair): Promise<boolean> {
  await pair.waitForStates('ACTIVE/PASSIVE');
  pair.secondary.crash();
  await pair.waitForStates('STANDALONE/-');
  pair.secondary.start();
  return protects(pair);
}

test('a new key of the record makes an older server refuse its own store, where a field of the hello does no harm (Formats)', async () => {
  expect(await restarts(started(firstRelease(), saying(CURRENT_RELEASE, withKey)))).toBe(false);
  expect(await restarts(started(firstRelease(), saying(CURRENT_RELEASE, withField)))).toBe(true);
});

test("today's server keeps of a record what it knows, whatever a later release has added (Formats)", async () => {
  expect(await restarts(started(CURRENT_RELEASE, saying(CURRENT_RELEASE, withKey)))).toBe(true);
});

// A changed value of the state ---------------------------------------------------------------------------------------------------

/**
 * Each value has an additional byte at the start, so a server that does not know this reads snapshots
 * wrongly.
 */
const changed = (frame: Frame): Frame => {
  if (frame.type !== 'chunk') return frame;
  const chunk = new ByteWriter();
  for (const { key, value } of keyValuesIn(Buffer.from(frame.body)))
    putKeyValue(chunk, key, Buffer.concat([Buffer.of(2), value]));
  return { ...frame, body: chunk.take() };
};

/** Sends a retained message to a server with a new disk. Returns whether it then has the same state. */
async function synchronises(pair: TestPair): Promise<boolean> {
  await pair.waitForStates('ACTIVE/PASSIVE');
  const client = await pair.client().connect();
  expect(await client.hasAck(client.retain('kept', 'a/topic'), 5_000)).toBe(true);
  pair.secondary.crash();
  pair.secondary.wipe();
  await pair.waitForStates('STANDALONE/-');
  for (let n = 0; n < 200; n += 1) client.publish('x'.repeat(500));
  await pair.run(10_000);
  pair.secondary.start();
  const isWhole = await protects(pair).catch(() => false);
  return isWhole && serverOf(pair, 'primary').broker.digest() === serverOf(pair, 'secondary').broker.digest();
}

test('a changed value of the state is misread by an older server that gets a snapshot, unless it is written only where both know it (Formats)', async () => {
  expect(await synchronises(started(firstRelease(), saying(CURRENT_RELEASE, changed)))).toBe(false);

  const careful = later({});
  const pair: TestPair = started(
    firstRelease(),
    saying(careful, (frame) =>
      serverOf(pair, 'primary').replication.formats.current.store >= 2 ? changed(frame) : frame,
    ),
  );
  expect(await synchronises(pair)).toBe(true);
});
