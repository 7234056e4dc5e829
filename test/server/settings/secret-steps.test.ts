/**
 * A change of `pair.secret` may stop at any step. Source: PROTOCOL.md §2 Secret.
 *
 * @module-tag slow
 */
import { writeFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { SERVERS, type ServerName } from '../../../src/base/index.ts';
import { acceptEachOther } from '../../../src/server/settings/secret-steps.ts';
import { ApplyHarness, SECRET } from './apply-harness.ts';

const NEW = 'the-next-secret-of-the-tests-9876';
const only = (secret: string) => ({ secret, otherSecret: '' });

async function writeSecret(pair: ApplyHarness, server: ServerName, line = `secret: ${NEW}`): Promise<void> {
  const text = (await pair.text(server)).replace(/^pair:.*\n( .*\n)*/m, `pair: { name: plant, ${line} }\n`);
  await writeFile(pair.path(server), text);
}

function expectOnly(pair: ApplyHarness, secret: string): void {
  for (const server of SERVERS) expect(pair.profile(server).pair).toMatchObject(only(secret));
  expect(pair.witness).toEqual(only(secret));
}

test('one apply changes the secret in both servers, the witness and all four files, with other edits', async () => {
  const pair = await ApplyHarness.start();
  await writeSecret(pair, 'secondary');
  await pair.edit('secondary', 'mqtt: { qosMax: 1 }\n');
  const plan = await pair.plan('secondary');
  expect(plan).toMatchObject({
    changes: [{ key: 'pair.secret', on: SERVERS }, { key: 'mqtt.qosMax' }],
    restart: [],
  });
  expect(pair.witness).toEqual(only(SECRET));
  expect(await pair.confirm('secondary', plan)).toMatchObject({ kind: 'done', warnings: [] });
  expectOnly(pair, NEW);
  expect(pair.profile('primary').mqtt.qosMax).toBe(1);
  for (const machine of SERVERS)
    for (const server of SERVERS)
      expect(parse(await pair.text(server, machine)).pair).toEqual({ name: 'plant', secret: NEW });
  expect(JSON.stringify([plan, pair.events, pair.histories])).not.toContain('secret-of-the-tests');
});

for (const victim of SERVERS)
  test(
    `the ${victim} is killed at each step, and the pair can go on`,
    { timeout: 300_000, tags: victim === 'primary' ? [] : ['long'] },
    async () => {
      for (let at = 0; ; at += 1) {
        const pair = await ApplyHarness.start();
        await writeSecret(pair, 'primary');
        const plan = await pair.plan('primary');
        const steps: string[] = [];
        pair.onStep = (step) => {
          if (steps.push(step) === at + 1) pair.kill(victim);
        };
        await pair.confirm('primary', plan);
        pair.onStep = () => undefined;
        if (steps.length <= at) return expect(at).toBeGreaterThan(30);
        // Until the first round has written it, the file has the operator's edit.
        if (!steps.slice(0, at + 1).includes('primary written'))
          await writeSecret(pair, 'primary', `secret: ${SECRET}`);
        await pair.restart(victim);
        const all = [pair.witness, ...SERVERS.map((server) => pair.profile(server).pair)];
        const where = `${steps[at]} (${at}): ${JSON.stringify(all)}`;
        expect(
          all.every((a) => all.every((b) => acceptEachOther(a, b))),
          where,
        ).toBe(true);
        await writeSecret(pair, 'primary');
        expect(await pair.apply('primary'), where).toMatchObject({ kind: 'done' });
        expectOnly(pair, NEW);
      }
    },
  );

test('the old secret stays accepted for as long as the profile names it, and the status says so', async () => {
  const pair = await ApplyHarness.start();
  await writeSecret(pair, 'primary', `secret: ${NEW}, otherSecret: ${SECRET}`);
  await pair.apply('primary');
  expect(pair.witness).toEqual({ secret: NEW, otherSecret: SECRET });
  await pair.restart('secondary');
  expect(pair.report('secondary')).toMatchObject({ hasOtherSecret: true });
  await writeSecret(pair, 'secondary');
  await pair.apply('secondary');
  expectOnly(pair, NEW);
  expect(pair.report('secondary')).toBeNull();
});

test('without the other server, only the active one changes the secret, and only with --alone', async () => {
  const pair = await ApplyHarness.start();
  pair.kill('secondary');
  await writeSecret(pair, 'primary');
  expect(await pair.apply('primary')).toMatchObject({ code: 'LS_APPLY_SECRET' });
  pair.active = 'secondary';
  expect(await pair.apply('primary', { isAlone: true })).toMatchObject({ code: 'LS_APPLY_SECRET' });
  expect(pair.witness).toEqual(only(SECRET));
  pair.active = 'primary';
  expect(await pair.apply('primary', { isAlone: true })).toMatchObject({ kind: 'done' });
  expect(pair.witness).toEqual(only(NEW));
  expect(await pair.text('secondary', 'primary')).toContain(NEW);
});
