/**
 * `lockstep apply` changes both servers or neither, and never reverts a newer edit. Source: docs/operate/apply.md.
 *
 * @module-tag slow
 */
import { once } from 'node:events';
import { chmod, mkdir, readdir, rm, rmdir, writeFile } from 'node:fs/promises';
import { createServer, type AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { otherServer, SERVERS } from '../../../src/base/index.ts';
import { environmentHeader, isSetIn, withEditLock } from '../../../src/profile/index.ts';
import { applyEndpoint } from '../../../src/server/api/apply.ts';
import { applyError } from '../../../src/server/settings/apply-errors.ts';
import { ApplyHarness } from './apply-harness.ts';

const QUEUE = 'queues:\n  orders: { from: plant/# }\n';
const FORWARD = 'forwards:\n  office:\n    from: a/#\n    to: http://127.0.0.1:9/in\n';
const queuesOf = (pair: ApplyHarness): string[][] =>
  SERVERS.map((one) => Object.keys(pair.profile(one).queues));

test('the other server gets the shared keys and keeps its comments, and the copies follow', async () => {
  const pair = await ApplyHarness.start(
    (server) => `mqtt:\n  # Of the ${server}.\n  qosMax: 2 # ${server}\n`,
  );
  await pair.edit('primary', 'qosMax: 1\n  sessionExpiryMax: 30 d', 'qosMax: 2');
  await pair.edit('primary', `${QUEUE}log: { level: debug }\n`);
  await pair.tick();
  expect(pair.report('primary')?.edited).toEqual([
    'mqtt.qosMax',
    'mqtt.sessionExpiryMax',
    'log.level',
    'queues.orders',
  ]);
  const before = await pair.text('secondary');
  expect(await pair.plan('primary')).toMatchObject({
    changes: [
      { key: 'mqtt.qosMax', before: '2', after: '1', on: SERVERS, needsRestart: false },
      { key: 'mqtt.sessionExpiryMax', after: '30 d' },
      { key: 'log.level', on: ['primary'] },
      { key: 'queues.orders', kind: 'added', after: 'from: plant/#', on: SERVERS },
    ],
  });
  expect([await pair.text('secondary'), queuesOf(pair)]).toEqual([before, [[], []]]);

  expect(await pair.apply('primary')).toMatchObject({ kind: 'done', warnings: [], restart: [] });
  const text = await pair.text('secondary');
  expect(text).toContain(
    'mqtt:\n  # Of the secondary.\n  qosMax: 1 # secondary\n  sessionExpiryMax: 30 d\nqueues:\n  orders:\n    from: [plant/#]\n',
  );
  expect(await pair.text('secondary', 'primary')).toBe(text);
  expect(await pair.text('primary', 'secondary')).toMatch(/qosMax: 1 # primary[^]*level: debug[^]*orders/);
  expect(SERVERS.map((one) => pair.profile(one).log.level)).toEqual(['debug', 'info']);
  expect([queuesOf(pair), SERVERS.map(pair.report)]).toEqual([
    [['orders'], ['orders']],
    [null, null],
  ]);
  expect(Object.isFrozen(pair.profile('secondary').queues)).toBe(true);
  expect(pair.events[0]).toBe(
    'secondary ann apply: mqtt.qosMax: 2 → 1, mqtt.sessionExpiryMax: 4294967295 s → 30 d, queues.orders added',
  );
  expect(await pair.apply('secondary')).toMatchObject({ changes: [] });
});

test('a value that one profile has written wins over the new default of the other', async () => {
  const pair = await ApplyHarness.start((server) =>
    server === 'primary' ? 'admin: { previews: show }\n' : '',
  );
  for (const server of SERVERS)
    expect(await pair.plan(server)).toMatchObject({
      changes: [{ key: 'admin.previews', after: 'show', on: ['secondary'] }],
    });
});

test('patterns reach the other server, with the defaults that override them', async () => {
  const pair = await ApplyHarness.start(
    (server) => `queues:\n  q: { ${server === 'primary' ? 'whenFull: refuse' : 'failuresMax: 20'} }\n`,
  );
  const section =
    'queueSettings: { "*": { whenFull: dropOldest }, "subscription#a.*": { redeliveryDelay: 0 } }\n';
  await pair.edit('primary', section);
  expect(await pair.apply('primary')).toMatchObject({ kind: 'done', warnings: [] });
  for (const { queues, queueSettings } of SERVERS.map((one) => pair.profile(one)))
    expect([queues, queueSettings]).toEqual([
      { q: { from: [], whenFull: 'refuse' } },
      { '*': { whenFull: 'dropOldest' }, 'subscription#a.*': { redeliveryDelay: 0 } },
    ]);
  await pair.edit('primary', '', section);
  expect(await pair.apply('primary')).toMatchObject({ kind: 'done' });
  expect([pair.profile('secondary').queueSettings, SERVERS.map(pair.report)]).toEqual([{}, [null, null]]);
});

test('on one machine, the servers share their files', async () => {
  const pair = await ApplyHarness.start('', true);
  await pair.edit('secondary', QUEUE);
  const edited = await pair.text('secondary');
  expect(await pair.apply('secondary')).toMatchObject({ kind: 'done', warnings: [] });
  expect([await pair.text('secondary'), queuesOf(pair)]).toEqual([edited, [['orders'], ['orders']]]);
  expect(await readdir(dirname(pair.path('primary')))).toEqual(['peer.yaml']);
});

test('each server keeps its own files and ports, and a relative path stays relative', async () => {
  const pair = await ApplyHarness.start(
    (server) =>
      `${FORWARD}    http: { headersFile: ${server}.txt }\nlisteners:\n  more:\n    yard: { port: ${server === 'primary' ? 1901 : 1902} }\n`,
  );
  await pair.edit(
    'primary',
    'from: b/#\n    inFlightMax: 100\n    user: not-secondary\n    passwordFile: key.txt',
    'from: a/#',
  );
  await pair.edit(
    'primary',
    '{ port: 1903, topicPrefix: yard/ }\n    hall: { port: 1904 }\n  mqtt: { port: 1905 }',
    '{ port: 1901 }',
  );
  const result = await pair.apply('primary');
  expect(result).toMatchObject({ kind: 'done', restart: ['secondary', 'primary'] });
  expect(JSON.stringify(result)).toMatch(/secondary: [^"]*forwards.office.passwordFile/);
  expect(JSON.stringify(result).match(/\w+: forward office does not work[^"]*/g)).toEqual([
    'secondary: forward office does not work from there: wrong password',
  ]);
  const home = pair.home('secondary');
  expect(pair.profile('secondary').forwards['office']).toMatchObject({
    from: ['b/#'],
    passwordFile: join(home, 'key.txt'),
    http: { headersFile: join(home, 'secondary.txt') },
  });
  expect(isSetIn(pair.profile('secondary'), ['forwards', 'office', 'inFlightMax'])).toBe(true);
  expect(Object.keys(pair.profile('secondary').listeners.more)).toEqual(['yard']);
  await pair.restart('secondary');
  expect(pair.profile('secondary')).toMatchObject({
    listeners: { more: { yard: { port: 1902, topicPrefix: 'yard/' }, hall: { port: 1904 } } },
    peer: { clientPort: 1905 },
  });
});

test('secrets and programs reach the other server exactly, but neither the plan nor an event', async () => {
  const pair = await ApplyHarness.start();
  await pair.edit(
    'primary',
    `mail: { host: 127.0.0.1, from: a@example.org }
triggers:
  chat:
    on: order
    when: { order: [stop, restart], why: { matches: "*: 007" } }
    email: { to: b@example.org, text: '{{why}}\\n{{by}}' }
    script: [/bin/echo, -ps3cret, 007]
    webhook: { url: "https://127.0.0.1:9/s3cret" }
${FORWARD.replace('/in', '/s3cret')}`,
  );
  const result = await pair.apply('primary');
  expect(result).toMatchObject({ kind: 'done' });
  for (const key of ['triggers', 'mail', 'forwards'] as const)
    expect(pair.profile('secondary')[key]).toEqual(pair.profile('primary')[key]);
  await pair.edit('primary', '9/new-s3cret"', '9/s3cret"');
  const second = await pair.apply('primary');
  expect(second).toMatchObject({ changes: [{ key: 'triggers.chat.webhook.url', after: '(secret)' }] });
  expect(JSON.stringify([result, second, pair.events])).not.toContain('s3cret');
  expect(applyEndpoint.requestSchema.safeParse({ values: { services: [] } }).success).toBe(false);
});

test('services keep their order, and one that needs a new repository waits for the restart', async () => {
  const [a, b] = ['  a: { command: /bin/true }\n', '  b: { command: /bin/true }\n'];
  const pair = await ApplyHarness.start(`services:\n${a}${b}`);
  await pair.edit('primary', b + a, a + b);
  expect(await pair.apply('primary')).toMatchObject({ changes: [{ key: 'services', after: 'b, a' }] });
  expect(Object.keys(pair.profile('secondary').services)).toEqual(['b', 'a']);

  await pair.edit('primary', `  c: { command: /bin/true, needs: files }\n${QUEUE}`);
  await pair.edit('primary', 'repositories: { files: { path: files } }\n');
  expect(await pair.apply('primary')).toMatchObject({
    code: 'LS_PROFILE_REFUSED',
    why: expect.stringMatching(/^The secondary refuses.*services.c.needs/s),
  });
  expect([queuesOf(pair), await pair.text('secondary')]).toEqual([
    [[], []],
    expect.not.stringContaining('orders'),
  ]);
  await pair.edit('secondary', 'repositories: { files: { path: files } }\n');
  expect(await pair.apply('primary')).toMatchObject({ restart: ['secondary', 'primary'] });
  expect(queuesOf(pair)).toEqual([['orders'], ['orders']]);
  expect(Object.keys(pair.profile('primary').services)).toEqual(['b', 'a']);
  expect(pair.report('secondary')).toEqual({
    edited: [],
    different: [],
    needRestart: ['services.c', 'repositories.files'],
  });
});

test('a key that waits for a restart can be changed again, and changed back', async () => {
  const pair = await ApplyHarness.start('timing: { ackTimeout: 5000 }\n');
  for (const [old, ms] of [
    [5000, 6000],
    [6000, 7000],
  ]) {
    await pair.edit('primary', `${ms}`, `${old}`);
    expect(await pair.apply('primary')).toMatchObject({
      changes: [{ before: '5 s', needsRestart: true, on: SERVERS }],
    });
  }
  expect(pair.profile('primary').timing.ackTimeout).toBe(5000);
  await pair.edit('primary', '5000', '7000');
  expect(await pair.apply('primary')).toMatchObject({
    changes: [{ before: '7 s', after: '5 s' }],
    restart: [],
  });
  expect(SERVERS.map(pair.report)).toEqual([null, null]);
});

test('apply warns if the other server lacks a new floating address or repository', async () => {
  const pair = await ApplyHarness.start();
  const entries = (device: string): string =>
    `addresses:\n  site: { address: 10.0.0.10/24, interface: ${device} }\nrepositories:\n  flows: { path: flows }\n`;
  await pair.edit('primary', entries('eth0'));
  expect(await pair.apply('primary')).toMatchObject({
    warnings: [
      expect.stringContaining('secondary would take over without addresses.site, repositories.flows'),
    ],
  });
  await pair.edit('secondary', entries('ens3'));
  expect(await pair.apply('secondary')).toMatchObject({ kind: 'done', warnings: [] });
});

test("the other server's edits are neither applied nor overwritten unless the operator says so", async () => {
  const pair = await ApplyHarness.start();
  await pair.edit('secondary', 'queues: { theirs: {} }\n');
  await pair.edit('primary', 'mqtt: { qosMax: 1 }\n');
  expect(await pair.apply('primary')).toMatchObject({
    warnings: [expect.stringContaining('own edits of queues')],
  });
  expect(queuesOf(pair)).toEqual([[], []]);
  await pair.edit('primary', QUEUE);
  expect(await pair.apply('primary')).toMatchObject({ code: 'LS_APPLY_CONFLICT' });
  // After a restart of both, each has a value that the other never had.
  await pair.restart(...SERVERS);
  expect(pair.report('primary')?.different).toEqual(['queues']);
  for (const server of SERVERS) expect(await pair.apply(server)).toMatchObject({ code: 'LS_APPLY_CONFLICT' });
  expect(await pair.apply('primary', { overwrites: true })).toMatchObject({ kind: 'done' });
  expect([queuesOf(pair), SERVERS.map(pair.report)]).toEqual([
    [['orders'], ['orders']],
    [null, null],
  ]);
});

test('an edit after the plan, an invalid file and a new secret of the pair are refused', async () => {
  const pair = await ApplyHarness.start();
  await pair.edit('primary', QUEUE);
  const plan = await pair.plan('primary');
  await pair.edit('primary', 'services: { x: { command: /bin/true } }\n');
  expect(await pair.confirm('primary', plan)).toMatchObject({
    code: 'LS_APPLY_CHANGED',
    why: expect.stringContaining('a profile was edited'),
  });
  await pair.edit('primary', 'name: mill', 'name: plant');
  expect(await pair.apply('primary')).toMatchObject({ code: 'LS_APPLY_STOP_BOTH' });
  await pair.edit('primary', 'mqtt: { qosMax: 7 }\n');
  await pair.tick();
  expect(await pair.apply('primary')).toMatchObject({ code: 'LS_PROFILE_REFUSED' });
  expect(pair.report('primary')?.error).toMatch(/peer.yaml:\d+:\d+: mqtt.qosMax/);
  expect(queuesOf(pair)).toEqual([[], []]);
});

test('without the other server, only own keys are applied, unless the operator says so', async () => {
  const pair = await ApplyHarness.start();
  pair.kill('secondary');
  await pair.edit('primary', 'log: { level: warn }\n');
  expect(await pair.apply('primary')).toMatchObject({ changes: [{ key: 'log.level' }] });
  await pair.edit('primary', QUEUE);
  expect(await pair.apply('primary')).toMatchObject({ code: 'LS_APPLY_AWAY' });
  expect(await pair.apply('primary', { isAlone: true })).toMatchObject({ kind: 'done' });
  await pair.restart('secondary');
  expect(pair.report('secondary')?.different).toEqual(['queues']);
  expect(await pair.apply('secondary')).toMatchObject({
    changes: [{ key: 'queues.orders', on: ['secondary'] }],
  });
  expect(await pair.text('primary', 'secondary')).toContain('orders');
});

test('the other server refuses to remove an anchor that an alias needs, and says so', async () => {
  const pair = await ApplyHarness.start('queues: { a: &usual { messagesMax: 5 }, b: *usual }\n');
  await pair.edit('primary', '{ b: { messagesMax: 5 } }', '{ a: &usual { messagesMax: 5 }, b: *usual }');
  expect(await pair.apply('primary')).toMatchObject({ why: expect.stringContaining('removes an anchor') });
});

test.each(SERVERS)(
  'if both servers refuse, the %s gives its own reason, even if it is slower',
  async (me) => {
    const pair = await ApplyHarness.start();
    const other = otherServer(me);
    await pair.edit(me, QUEUE);
    const refusal = (): Promise<never> => Promise.reject(applyError('LS_APPLY_BUSY', ''));
    const isRefused = new Promise<void>((resolve) =>
      vi
        .spyOn(pair.server(other).file, 'draftApply')
        .mockImplementation(() => refusal().finally(() => setImmediate(resolve))),
    );
    vi.spyOn(pair.server(me).file, 'draftApply').mockImplementation(() => isRefused.then(refusal));
    expect(await pair.plan(me)).toMatchObject({ why: expect.stringContaining(`The ${me} refuses`) });
  },
);

test('values from --set, the environment and an anchor are not overwritten', async () => {
  const pair = await ApplyHarness.start('mqtt: { qosMax: &n 2, topicLevelsMax: *n }\n');
  await pair.edit('primary', 'qosMax: 1, topicLevelsMax: 2', 'qosMax: &n 2, topicLevelsMax: *n');
  expect(await pair.apply('primary')).toMatchObject({
    code: 'LS_APPLY_READ_ONLY',
    why: expect.stringContaining('anchor'),
  });
  await pair.edit('secondary', 'qosMax: 2, topicLevelsMax: 2', 'qosMax: &n 2, topicLevelsMax: *n');
  await pair.edit('secondary', environmentHeader([['mqtt', 'qosMax']]), '# The secondary.');
  expect(await pair.apply('primary')).toMatchObject({ code: 'LS_APPLY_ENVIRONMENT' });
  pair.sets.secondary.push('mqtt.qosMax=2', 'mqtt.retainAvailable=false');
  await pair.restart('secondary');
  expect(await pair.apply('primary')).toMatchObject({ code: 'LS_APPLY_OVERRIDDEN' });
  await pair.edit('primary', 'qosMax: 2', 'qosMax: 1');
  await pair.edit('primary', QUEUE);
  expect(await pair.apply('primary')).toMatchObject({
    warnings: [expect.stringMatching(/retainAvailable.*--set/)],
  });
  expect([await pair.text('primary'), queuesOf(pair)]).toEqual([
    expect.not.stringContaining('retainAvailable'),
    [['orders'], ['orders']],
  ]);
});

test("values from an enterprise server never reach a server's own file", async () => {
  const pair = await ApplyHarness.start(
    'enterprise: { primaryUrl: "http://127.0.0.1:9", secret: a-long-secret-0123456789 }\n',
  );
  const directory = join(pair.home('primary'), 'store', 'configuration');
  await mkdir(directory, { recursive: true });
  await writeFile(join(directory, 'common.yaml'), QUEUE);
  await pair.restart('primary');
  expect(await pair.apply('primary')).toMatchObject({
    changes: [],
    warnings: [expect.stringMatching(/queues .* enterprise server/)],
  });
});

test.skipIf(process.getuid?.() === 0)(
  'a read-only profile needs the same edit, and is then not written',
  async () => {
    const pair = await ApplyHarness.start();
    const directory = dirname(pair.path('secondary'));
    await chmod(directory, 0o500);
    await pair.edit('primary', QUEUE);
    onTestFinished(() => chmod(directory, 0o700));
    expect(await pair.plan('primary')).toMatchObject({ code: 'LS_APPLY_READ_ONLY' });
    await pair.edit('secondary', QUEUE);
    await pair.apply('primary');
    expect(queuesOf(pair)).toEqual([['orders'], ['orders']]);
  },
);

test('a profile without write permission is not rewritten', async () => {
  const pair = await ApplyHarness.start();
  await chmod(pair.path('secondary'), 0o400);
  await pair.edit('primary', QUEUE);
  expect(await pair.plan('primary')).toMatchObject({ code: 'LS_APPLY_READ_ONLY' });
});

test.each([
  ['queues:\n  a: &defaults {}\n  b:\n    <<: *defaults\n', 'no merge keys'],
  ['autoQueues:\n  limits:\n    *: { messagesMax: 5 }\n', 'put the key in quotes'],
])('the refusal of %j names the remedy', async (text, remedy) => {
  const pair = await ApplyHarness.start();
  await pair.edit('primary', text);
  expect(JSON.stringify(await pair.plan('primary'))).toContain(remedy);
});

test(
  "a script's lock keeps both servers unchanged, and a change waits for the lock of a crash to expire",
  { tags: ['long'] },
  async () => {
    const pair = await ApplyHarness.start();
    await pair.edit('primary', QUEUE);
    const lock = `${pair.path('secondary')}.lock`;
    await withEditLock(pair.path('secondary'), async () =>
      expect(await pair.apply('primary')).toMatchObject({ code: 'LS_PROFILE_LOCKED' }),
    );
    expect(queuesOf(pair)).toEqual([[], []]);
    await mkdir(lock);
    expect(await pair.apply('primary')).toMatchObject({ kind: 'done' });
    await expect(rmdir(lock)).rejects.toMatchObject({ code: 'ENOENT' });
    await withEditLock(pair.path('secondary'), () =>
      expect(mkdir(lock)).rejects.toMatchObject({ code: 'EEXIST' }),
    );
  },
);

test('if the second file can not be written, the first has its former text again', async () => {
  const pair = await ApplyHarness.start();
  await pair.edit('secondary', QUEUE);
  await pair.restart('secondary');
  await pair.edit('primary', 'mqtt: { qosMax: 1 }\n');
  const before = await pair.text('secondary');
  pair.onStep = async (step) => {
    if (step !== 'primary write') return;
    expect(await pair.text('secondary')).toContain('qosMax');
    await pair.edit('primary', '# An edit in this moment.\n');
  };
  expect(await pair.apply('primary')).toMatchObject({ kind: 'refused', code: 'LS_PROFILE_CHANGED' });
  expect([await pair.text('secondary'), pair.profile('secondary').mqtt.qosMax]).toEqual([before, 2]);
});

test.each(SERVERS)(
  'while the %s applies, the other server refuses to, and the standby changes first',
  async (server) => {
    const pair = await ApplyHarness.start();
    await pair.edit(server, QUEUE);
    const steps: string[] = [];
    let second: unknown;
    pair.onStep = async (step) => {
      if (/^\w+ (written|activate)$/.test(step)) steps.push(step);
      if (step.endsWith(' write')) second = await pair.apply(otherServer(server));
    };
    expect(await pair.apply(server)).toMatchObject({ kind: 'done' });
    expect(second).toMatchObject({ code: 'LS_APPLY_BUSY', why: expect.stringContaining('ann') });
    expect(steps).toEqual([`${otherServer(server)} written`, 'secondary activate', 'primary activate']);
  },
);

test('a part that fails does not keep the change from the others', async () => {
  const pair = await ApplyHarness.start();
  const seen: string[][] = [];
  pair.server('primary').running.onChange(() => Promise.reject(new Error('no warden')));
  pair.server('primary').running.onChange(({ queues }) => void seen.push(Object.keys(queues)));
  await pair.edit('primary', QUEUE);
  expect(await pair.apply('primary')).toMatchObject({
    kind: 'failed',
    why: expect.stringContaining('no warden'),
  });
  expect(seen).toEqual([['orders']]);
});

for (const editor of SERVERS)
  for (const victim of SERVERS)
    test(
      `the ${victim} is killed at each step of an apply on the ${editor}: the status shows any difference, and apply repairs it`,
      { tags: editor === 'primary' && victim === editor ? [] : ['long'] },
      async () => {
        const outcomes = new Set<string>();
        for (let fatal = 1; ; fatal += 1) {
          const pair = await ApplyHarness.start();
          await pair.edit(editor, QUEUE);
          let count = 0;
          pair.onStep = () => (++count === fatal ? pair.kill(victim) : undefined);
          const result = await pair.apply(editor);
          if (count < fatal) break;
          pair.onStep = () => undefined;
          await pair.restart(victim);
          const [first, second] = queuesOf(pair);
          const isAlike = first?.length === second?.length;
          outcomes.add(isAlike ? `both have ${first?.length}` : 'they differ');
          for (const server of SERVERS)
            expect(pair.report(server)?.different ?? []).toEqual(isAlike ? [] : ['queues']);
          if (result.kind === 'done') expect(queuesOf(pair)).toEqual([['orders'], ['orders']]);
          // The server without the edit must not revert it. If neither runs with it yet, it points to the other one.
          expect(await pair.apply(otherServer(editor))).toMatchObject({ kind: 'done' });
          if (isAlike && first?.length === 0) {
            expect(pair.report(editor)?.edited).toEqual(['queues.orders']);
            await pair.apply(editor);
          }
          await pair.tick();
          expect([queuesOf(pair), SERVERS.map(pair.report)], `step ${fatal}`).toEqual([
            [['orders'], ['orders']],
            [null, null],
          ]);
        }
        expect([...outcomes]).toEqual(expect.arrayContaining(['they differ', 'both have 1']));
      },
    );

test('a server that goes away or comes back after the plan is named as the cause', async () => {
  const pair = await ApplyHarness.start();
  await pair.edit('primary', 'log: { level: warn }\n');
  const confirmAfter = async (servers: readonly string[], event: () => unknown) => {
    const plan = await pair.plan('primary');
    expect(plan).toMatchObject({ servers });
    await event();
    return pair.confirm('primary', plan);
  };
  expect(await confirmAfter(['primary', 'secondary'], () => pair.kill('secondary'))).toMatchObject({
    code: 'LS_APPLY_AWAY',
    why: expect.stringContaining('the secondary has gone away'),
  });
  expect(await confirmAfter(['primary'], () => pair.restart('secondary'))).toMatchObject({
    code: 'LS_APPLY_CHANGED',
    why: expect.stringContaining('the secondary came back'),
  });
});

test('a server that has missed a queue knows that the profiles differ, also after the other one has failed', async () => {
  const pair = await ApplyHarness.start();
  pair.kill('secondary');
  await pair.edit('primary', QUEUE);
  await pair.apply('primary', { isAlone: true });
  await pair.restart('secondary');
  const { differs } = pair.server('secondary').settings;
  pair.kill('primary');
  expect([differs('queues'), differs('forwards')]).toEqual([true, false]);
  await pair.restart('primary');
  await pair.apply('primary', { overwrites: true });
  expect(differs('queues')).toBe(false);
});

/** Returns a function that puts the secondary's profile back, and with `isWhole` also its store. */
async function snapshotOf(pair: ApplyHarness): Promise<(isWhole: boolean) => Promise<void>> {
  const [text, history] = [await pair.text('secondary'), pair.histories.secondary];
  return async (isWhole) => {
    pair.kill('secondary');
    await writeFile(pair.path('secondary'), text);
    if (isWhole) pair.histories.secondary = history;
    await pair.restart('secondary');
  };
}

test.each(SERVERS)('a restored machine gets the newer settings from an apply on the %s', async (editor) => {
  const pair = await ApplyHarness.start();
  const restore = await snapshotOf(pair);
  await pair.edit('primary', QUEUE);
  await pair.apply('primary');
  await restore(true);
  await pair.restart('primary');
  expect(await pair.apply(editor)).toMatchObject({ kind: 'done' });
  expect(queuesOf(pair)).toEqual([['orders'], ['orders']]);
});

test('an earlier profile alone may be an edit, so the operator decides', async () => {
  const pair = await ApplyHarness.start();
  const restore = await snapshotOf(pair);
  await pair.edit('primary', QUEUE);
  await pair.apply('primary');
  await restore(false);
  for (const server of SERVERS) expect(await pair.apply(server)).toMatchObject({ code: 'LS_APPLY_CONFLICT' });
});

test('a change that was undone while the other server was away reaches it', async () => {
  const pair = await ApplyHarness.start();
  await pair.edit('primary', QUEUE);
  await pair.apply('primary');
  pair.kill('secondary');
  await pair.edit('primary', '', QUEUE);
  await pair.apply('primary', { isAlone: true });
  await pair.restart('secondary');
  expect(await pair.apply('secondary')).toMatchObject({ kind: 'done' });
  expect(queuesOf(pair)).toEqual([[], []]);
});

test('apply refuses what would keep a server from starting, and says where', async () => {
  const pair = await ApplyHarness.start();
  const [text, file] = [await pair.text('primary'), pair.path('primary')];
  const other = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void other.close());
  await once(other, 'listening');
  const { port } = other.address() as AddressInfo;
  const refused = {
    'tls.certificateFile': `${text}listeners: { mqtts: { enabled: true } }\ntls: { certificateFile: ${file}, keyFile: ${file} }`,
    'listeners.mqtt.port': `${text}listeners: { mqtt: { port: ${port} } }`,
    'admin.port': `${text}admin: { port: ${port} }`,
    'store.path': text.replace('path: store', `path: ${file}/store`),
    'enterprise.primaryUrl': `${text}enterprise: { primaryUrl: "http://127.0.0.1:${port}", secret: s }`,
  };
  other.on('connection', (socket) => socket.destroy());
  for (const [key, edited] of Object.entries(refused)) {
    await writeFile(file, edited);
    const why = expect.stringMatching(new RegExp(`peer.yaml:\\d+:\\d+: ${key}: `)) as string;
    expect(await pair.apply('primary'), key).toMatchObject({ code: 'LS_PROFILE_REFUSED', why });
    await pair.tick();
    expect(pair.report('primary')?.error).toContain(key);
  }
});

test('on one machine, a new listener needs a port for each server', async () => {
  const own = (server: string): number => (server === 'primary' ? 0 : 1);
  const pair = await ApplyHarness.start((server) => `admin: { port: ${8301 + own(server)} }\n`, true);
  await pair.edit('primary', 'listeners: { more: { office: { port: 18830 } } }\n');
  expect(await pair.apply('primary')).toMatchObject({ code: 'LS_APPLY_PORT' });
  await pair.edit('secondary', 'listeners: { more: { office: { port: 18831 } } }\n');
  expect(await pair.apply('primary')).toMatchObject({ kind: 'done' });
});

test('a missing program is refused when it is named, but later stops neither a start nor another change', async () => {
  const pair = await ApplyHarness.start();
  const program = join(dirname(pair.home('primary')), 'report.sh');
  for (const server of SERVERS) await mkdir(join(pair.home(server), 'store', 'used'), { recursive: true });
  await pair.edit('primary', `services: { report: { command: [${program}] } }\n`);
  expect(await pair.apply('primary')).toMatchObject({ code: 'LS_PROFILE_REFUSED' });
  await writeFile(program, '', { mode: 0o755 });
  expect(await pair.apply('primary')).toMatchObject({ kind: 'done' });
  await rm(program);
  await pair.restart(...SERVERS);
  await pair.edit('primary', QUEUE);
  expect(await pair.apply('primary')).toMatchObject({ kind: 'done' });
});
