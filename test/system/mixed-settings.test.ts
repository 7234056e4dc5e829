/**
 * The settings of a pair in which one server has the last release, whose defaults differ. Source: docs/operate/upgrade.md.
 *
 * @module-tag integration
 */
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { otherServer, SERVERS, type ServerName } from '../../src/base/index.ts';
import { button, link } from '../support/browser/locators.ts';
import { closeBrowser, signedIn } from '../support/browser/pages.ts';
import { connect, connected } from '../support/clients/mqtt-js.ts';
import { LAST_RELEASE, releasedProgram } from '../support/processes/releases.ts';
import { freshPair } from '../support/processes/traffic.ts';
import { shippedProfile } from '../support/shipped-profiles.ts';
import { HttpReceiver } from './forwarding/http-receiver.ts';

afterAll(closeBrowser);

const PATTERNS = 'queueSettings: { "a.*": { failuresMax: 3 } }\n';
const CHANGED_KEYS =
  /whenSlow|whenFull|jmsxUserId|previews|redeliveryDelay|directDelivery|keepCompatibleWith/;

/** `old`: the server with the last release. */
async function mixedPair(main: string, old: ServerName, lines: string) {
  const pair = await freshPair();
  const directory = (name: ServerName): string => join(pair.home, `machine-${name}`);
  const file = (name: ServerName, machine = name): string => join(directory(machine), name, 'peer.yaml');
  for (const name of SERVERS) {
    for (const server of SERVERS) {
      await mkdir(join(directory(name), server), { recursive: true });
      await writeFile(file(server, name), (await shippedProfile(server)) + lines);
    }
    const environment = { LOCKSTEP_PROFILE: directory(name) };
    pair.hosts[name] = { ...pair.hosts[name], environment, ...(name === old && { main }) };
  }
  const text = (name: ServerName, machine = name): Promise<string> => readFile(file(name, machine), 'utf8');
  const run = async (command: string, name: ServerName, ...flags: string[]): Promise<string> =>
    (await pair.run(command, name, ['--profile', directory(name), ...flags])).output;
  const differences = (): Promise<unknown[]> =>
    Promise.all(SERVERS.map(async (name) => (await pair.status(name))?.profile?.different ?? []));
  /** An apply ends only after the servers have compared their settings. */
  const apply = async (name: ServerName, before: string, after: string): Promise<string> => {
    expect(await text(name)).toContain(before);
    await writeFile(file(name), (await text(name)).replace(before, after));
    const output = await run('apply', name, '--yes');
    expect(output).toContain('Applied');
    return output;
  };
  /** The request of the web console and of `lockstep profiles set`. */
  const set = async (on: ServerName, key: string, value: string): Promise<void> => {
    const hashOf = async (name: ServerName) => (await pair.client(name).get('/profile')).hash;
    const hashes = { primary: await hashOf('primary'), secondary: await hashOf('secondary') };
    const saved = await pair.client(on).post('/profile', { changes: [{ on, key, value }], hashes });
    expect(saved).toMatchObject({ kind: 'done', faults: [], notes: [], isApplied: true });
    if (on !== old)
      expect(saved).toMatchObject({ effects: [], outcomes: [{ state: 'inUse' }, { state: 'inUse' }] });
  };
  await pair.startBoth();
  return { pair, text, run, apply, set, differences };
}

const CASES = [
  { old: 'primary', level: 'compatibilityLevel: 1\n', patterns: '', tags: [] },
  { old: 'secondary', level: '', patterns: PATTERNS, tags: ['long'] },
  { old: 'secondary', level: 'compatibilityLevel: 1\n', patterns: PATTERNS, tags: ['long'] },
  { old: 'primary', level: '', patterns: '', tags: ['long'] },
  { old: 'primary', level: 'compatibilityLevel: 0\n', patterns: PATTERNS, tags: ['long'] },
  { old: 'secondary', level: 'compatibilityLevel: 0\n', patterns: '', tags: ['long'] },
] as const;

for (const { old, level, patterns, tags } of CASES)
  test(
    `with the last release as the ${old} and ${JSON.stringify(level + patterns)}, only written values are compared and copied`,
    { tags: [...tags] },
    async ({ skip }) => {
      const main = (await releasedProgram(LAST_RELEASE)) ?? skip();
      const receiver = await HttpReceiver.start();
      const forwards = `forwards: { site: { from: plant/#, to: "${receiver.address}" } }\n`;
      const lines = `${level}${patterns}${forwards}queues: { orders: { messagesMax: 500 } }\n`;
      const { pair, text, run, apply, set, differences } = await mixedPair(main, old, lines);
      const now = otherServer(old);

      await apply(old, 'messagesMax: 500', 'messagesMax: 600');
      await apply(now, 'messagesMax: 600', 'messagesMax: 700');
      expect(await text(old)).toContain('messagesMax: 700');
      for (const [n, name] of SERVERS.entries()) {
        await set(name, 'mqtt.topicLevelsMax', String(70 + n));
        for (const server of SERVERS)
          for (const machine of SERVERS)
            expect(await text(server, machine)).toContain(`topicLevelsMax: ${70 + n}`);
        expect(await run('apply', name, '--yes', '--overwrite')).not.toMatch(CHANGED_KEYS);
        expect(await run('doctor --all --on', name)).toContain('The profiles of the two servers match.');
      }
      if (patterns !== '') {
        const output = await apply(now, 'failuresMax: 3', 'failuresMax: 4');
        const isCopied = !level.includes('1');
        expect([(await text(old)).includes('failuresMax: 4'), output.includes('changes only on')]).toEqual([
          isCopied,
          !isCopied,
        ]);
      }
      // At level 1, the last release hands over a default that is written out.
      await apply(old, 'messagesMax: 700', 'messagesMax: 1000000');
      expect(await differences()).toEqual([[], []]);
      for (const name of SERVERS) {
        expect(await text(name)).not.toMatch(CHANGED_KEYS);
        expect(await text(name)).toContain(level);
        const health = `http://127.0.0.1:${pair.ports[name].admin}/health/problems`;
        await expect.poll(async () => (await fetch(health)).status).toBe(200);
      }
      expect(await run('doctor --quick --on', now)).toMatch(
        level.includes('1') ? /^(?![^]*whenSlow)/ : /whenSlow/,
      );

      await apply(now, 'admin: #', 'admin:\n  previews: show\n  #');
      expect(await differences()).toEqual([[], []]);
      expect((await text(old)).includes('previews: show')).toBe(level.includes('1'));
    },
  );

test(
  'the key that holds the upgrade stays on its server, and retired names get their warning after the step',
  { tags: ['long'] },
  async ({ skip }) => {
    const main = (await releasedProgram(LAST_RELEASE)) ?? skip();
    const { pair, text, run, apply, differences } = await mixedPair(
      main,
      'primary',
      'compatibilityLevel: 0\n',
    );
    const restart = async (name: ServerName): Promise<void> => {
      pair.server(name).kill('SIGTERM');
      await pair.server(name).ended;
      pair.hosts[name] = { ...pair.hosts[name], main: pair.hosts.secondary.main };
      pair.start(name);
      await pair.waitUntilProtected();
    };
    const hold = '  keepCompatibleWith: 0.8.0\n';
    expect(await apply('secondary', 'store:\n', `store:\n${hold}`)).not.toContain('copy');
    await run('apply', 'primary', '--yes', '--overwrite');
    for (const server of SERVERS) expect(await text(server, 'primary')).not.toContain(hold);

    await apply('secondary', 'admin: #', 'admin:\n  previews: show\n  #');
    await restart('primary');
    await expect.poll(differences).toEqual([['admin.previews'], ['admin.previews']]);
    expect(await run('doctor --quick --on', 'primary')).toMatch(/^(?![^]*obsolete)[^]*affects you/);
    expect(pair.transcript()).not.toContain('LS_PROFILE_RETIRED');

    await apply('secondary', hold, '');
    for (const name of SERVERS) await pair.server(name).line(/compatibilityLevel is obsolete/);
    expect(await run('doctor --quick --on', 'primary')).toMatch(/^(?![^]*affects you)[^]*obsolete/);
  },
);

test(
  'a change has a preview while this release is active, and otherwise says why it has none',
  { tags: ['long'] },
  async ({ skip }) => {
    const main = (await releasedProgram(LAST_RELEASE)) ?? skip();
    const { pair, run, apply } = await mixedPair(main, 'primary', 'mqtt: { qosMax: 2 }\n');
    const [last, current] = [pair.hosts.primary, pair.hosts.secondary];
    const NONE = /no preview .*, because the (active server|primary) still runs 0.8.0/;
    for (const active of ['primary', 'secondary'] as const) {
      if ((await pair.waitUntilProtected()).active !== active) await run('switchover', otherServer(active));
      await pair.waitUntilProtected();
      const client = connect(pair, { clientId: 'pump' });
      await connected(client);
      await client.publishAsync('plant/a', 'x', { qos: 2 });
      const preview = active === 'primary' ? NONE : /1 connected client will .*: "pump"/;
      expect(await apply('secondary', 'qosMax: 2', 'qosMax: 1')).toMatch(preview);
      await apply('secondary', 'qosMax: 1', 'qosMax: 2');
      const set = async (on: ServerName, key: string, value: string) => {
        const hashOf = async (name: ServerName) => (await pair.client(name).get('/profile')).hash;
        const hashes = { primary: await hashOf('primary'), secondary: await hashOf('secondary') };
        return pair.client(on).post('/profile', { changes: [{ on, key, value }], hashes, isTrial: true });
      };
      expect(await set('secondary', 'mqtt.qosMax', '1')).toMatchObject({
        warnings: [expect.stringMatching(preview)],
      });
      expect(await set('secondary', 'mqtt.connectionRushTime', '1')).toMatchObject({ warnings: [] });
      // The command of the last release prints what the active server has found.
      const ofLast = await apply('primary', 'qosMax: 2', 'qosMax: 1');
      expect(ofLast.includes('"pump"')).toBe(active === 'secondary');
      pair.hosts.primary = { ...last, main: current.main };
      expect(await apply('primary', 'qosMax: 1', 'qosMax: 2')).toMatch(NONE);
      for (const on of SERVERS) {
        const rule = ['allow', '*', 'both', 'news/#'];
        const added = await run('rule add --on', on, ...rule);
        expect(added).toMatch(preview);
        expect(added).toContain('only rule');
        await run('rule remove --on', on, ...rule, '--open');
      }
      pair.hosts.primary = last;
      const page = await signedIn(pair, 'secondary');
      const dialog = page.getByRole('dialog');
      await link(page, 'Access').click();
      await page.getByRole('button', { name: 'Add a rule' }).click();
      await dialog.getByLabel('User, or * for everybody').fill('ovens');
      await dialog.getByLabel('Topic filter').fill('line/#');
      await page.keyboard.press('Enter');
      await dialog.getByText(preview).waitFor();
      await button(dialog, 'Add the rule anyway').waitFor();
      await page.close();
      await client.endAsync();
    }
  },
);
