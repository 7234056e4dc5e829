/**
 * `lockstep apply` with real servers, while clients publish. Source: docs/operate/apply.md.
 *
 * @module-tag integration
 */
import { watch } from 'node:fs';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { otherServer, SERVERS, type ServerName } from '../../src/base/index.ts';
import { checkDelivery, connect, connected, Publisher, Subscriber } from '../support/clients/mqtt-js.ts';
import { forms } from '../support/forms.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { LAST_RELEASE, releasedProgram } from '../support/processes/releases.ts';
import { freshPair } from '../support/processes/traffic.ts';
import { HttpReceiver } from './forwarding/http-receiver.ts';
import { writeFullProfiles } from '../support/shipped-profiles.ts';

/** Each server has its own directory with both profiles, as on two machines. */
class Site {
  readonly pair: PairUnderTest;
  readonly #shipped: Record<ServerName, string> = { primary: '', secondary: '' };

  private constructor(pair: PairUnderTest) {
    this.pair = pair;
  }

  static async create(): Promise<Site> {
    const site = new Site(await freshPair());
    for (const name of SERVERS) {
      await writeFullProfiles(site.#directory(name));
      site.#shipped[name] = await readFile(site.file(name), 'utf8');
      const environment = { LOCKSTEP_PROFILE: site.#directory(name), LOCKSTEP_RESTARTS: 'yes' };
      site.pair.hosts[name] = { ...site.pair.hosts[name], environment };
    }
    return site;
  }

  #directory = (name: ServerName): string => join(this.pair.home, `machine-${name}`);
  file = (name: ServerName, machine = name): string => join(this.#directory(machine), name, 'peer.yaml');
  run = (command: string, name: ServerName, ...flags: string[]) =>
    this.pair.run(command, name, ['--profile', this.#directory(name), ...flags]);

  /** Writes the shipped profile with these values in place of its own. */
  async edit(name: ServerName, values: Readonly<Record<string, unknown>>): Promise<void> {
    const text = Object.entries(values).reduce(
      (all, [key, value]) =>
        all.replace(
          new RegExp(`^(${all.includes(`\n${key}: `) ? '' : ' *'}${key}): .*`, 'm'),
          `$1: ${JSON.stringify(value)}`,
        ),
      this.#shipped[name],
    );
    await writeFile(this.file(name), text);
  }

  async apply(name: ServerName, ...flags: string[]): Promise<string> {
    const { code, output } = await this.run('apply', name, '--yes', ...flags);
    expect(code, `${output}\n${this.pair.transcript()}`).toBe(0);
    return output;
  }

  async until(what: string, isSo: () => boolean | Promise<boolean>): Promise<void> {
    await this.pair.until(what, async () => ((await isSo()) ? true : null));
  }

  /** Waits until neither status reports anything about the profiles. */
  async agree(): Promise<void> {
    for (const name of SERVERS)
      await this.until(`a clean status of the ${name}`, async () => {
        const status = await this.pair.status(name);
        return status !== null && status.profile === undefined;
      });
  }
}

/**
 * The moments of a kill, as files on the secondary's machine show them: before it writes its profile, after that, and
 * when both servers use the change. test/server/settings/apply.test.ts has all steps.
 */
const MOMENTS = [
  { of: 'secondary', name: 'peer.yaml.lock' },
  { of: 'secondary', name: 'peer.yaml' },
  { of: 'primary', name: 'peer.yaml.lock' },
] as const;

for (const { count, tags } of forms(50, 1_000))
  test(
    `while ${count} clients publish, a queue, a forward and a trigger are added, changed and removed, and servers are killed during an apply`,
    { tags },
    async () => {
      const site = await Site.create();
      const { pair } = site;
      const [first, second] = [await HttpReceiver.start(), await HttpReceiver.start()];
      const { active, passive } = await pair.startBoth();
      const subscriber = await Subscriber.subscribe(pair);
      const publishers = Array.from({ length: count }, (_, n) => new Publisher(pair, `device-${n}`));
      const reader = connect(pair);
      const clients = [reader, subscriber.client, ...publishers.map(({ client }) => client)];
      onTestFinished(async () => void (await Promise.all(clients.map((client) => client.endAsync(true)))));
      await Promise.all(clients.map(connected));
      let [disconnects, turn] = [0, 0];
      for (const client of clients) client.on('close', () => (disconnects += 1));
      const timer = setInterval(() => {
        for (let left = count / 50; left > 0; left -= 1) publishers[turn++ % count]?.publish();
      }, 20);
      onTestFinished(() => clearInterval(timer));
      const received = new Map<string, Set<string>>();
      reader.on('message', (topic, payload) => {
        const name = topic.startsWith('alerts/') ? topic : 'queue';
        received.set(name, (received.get(name) ?? new Set()).add(String(payload)));
      });
      await reader.subscribeAsync('alerts/#', { qos: 1 });
      const values = (to: HttpReceiver, topic: string, messagesMax: number) => ({
        queues: { work: { from: 'orders/#', messagesMax } },
        forwards: { office: { from: 'orders/#', to: to.address } },
        triggers: {
          commands: { on: 'order', when: { order: 'reload' }, atMostEvery: 0, message: { topic } },
        },
      });
      const alertArrives = async (topic: string): Promise<void> => {
        await pair.client(active).post('/reload', { why: 'a test' });
        await site.until(`an alert on ${topic}`, () => received.has(topic));
      };

      await site.edit(passive, values(first, 'alerts/a', 500_000));
      await site.until('the edit', async () => (await pair.status(passive))?.profile?.edited.length === 3);
      const summary = await site.run('status', active, '--short');
      expect([summary.code, summary.output]).toEqual([
        0,
        expect.stringMatching(/edited and not applied[^]*run lockstep apply/),
      ]);
      expect(await site.run('apply', passive)).toMatchObject({
        code: 5,
        output: expect.stringContaining('add --yes'),
      });
      expect(await site.apply(passive)).toMatch(/\+ queues.work[^]*\+ forwards.office[^]*Applied/);
      const from = publishers.map(({ sent }) => sent);
      await reader.subscribeAsync('$queue/work', { qos: 1 });
      await alertArrives('alerts/a');
      await site.until('the forward', () => first.taken.length > 0);

      await site.edit(passive, values(second, 'alerts/b', 600_000));
      expect(await site.apply(passive)).toContain('~ queues.work.messagesMax: 500000 → 600000');
      await alertArrives('alerts/b');
      await site.until('the new destination', () => second.taken.length > 0);
      const expected = publishers.flatMap(({ id, acked }, n) =>
        [...acked.keys()].filter((number) => number > (from[n] ?? 0)).map((number) => `${id}:${number}`),
      );
      expect(expected.length).toBeGreaterThan(0);
      await site.until('every message in the queue and at the destinations', () => {
        const forwarded = new Set([...first.taken, ...second.taken]);
        return expected.every((one) => forwarded.has(one) && received.get('queue')?.has(one));
      });

      await site.edit(passive, {});
      expect(await site.apply(passive)).toContain(
        '- queues.work  (its messages stay until lockstep queue delete)',
      );
      expect((await pair.status(active))?.queues).toMatchObject([{ name: 'work', state: 'leftOver' }]);
      const { hash } = await pair.client(active).get('/profile');
      const hashes = { [active]: hash, [passive]: (await pair.client(passive).get('/profile')).hash };
      const changes = [{ on: active, key: 'mqtt.topicLevelsMax', value: '77' }];
      expect(await pair.client(active).post('/profile', { changes, hashes })).toMatchObject({
        isApplied: true,
      });
      await site.agree();
      expect(disconnects).toBe(0);

      for (const [n, { of, name }] of MOMENTS.slice(0, tags.length === 0 ? 1 : undefined).entries())
        for (const victim of tags.length === 0 ? (['secondary'] as const) : SERVERS) {
          const queue = `${victim}-${n}`;
          await site.edit('primary', { queues: { [queue]: {} } });
          const file = site.file(of, 'secondary');
          const watcher = watch(dirname(file), (_, changed) => {
            if (changed === name) pair.server(victim).kill('SIGKILL');
          });
          const { code, output } = await site.run('apply', 'primary', '--yes');
          if (n === 0) expect(code, output).not.toBe(0);
          await pair.server(victim).ended;
          watcher.close();
          await pair.waitForState(otherServer(victim), 'STANDALONE');
          // It would expire after 10 s.
          await rm(`${file}.lock`, { recursive: true, force: true });
          pair.start(victim);
          await pair.waitUntilProtected();
          await site.until('servers that agree, or a status that says otherwise', async () => {
            if ((await pair.status('primary'))?.profile !== undefined) return true;
            const plan = await pair.client('primary').post('/apply', {});
            return plan.kind === 'done' && plan.changes.length === 0;
          });
          await site.apply('primary');
          await site.agree();
          expect(await readFile(site.file('secondary'), 'utf8')).toContain(`\n  ${queue}: {}`);
        }

      const roles = await pair.waitUntilProtected();
      await site.edit('primary', { queues: { secondary: {} }, filesMax: 7 });
      const pids = SERVERS.map((name) => pair.server(name).pid);
      expect(await site.apply('primary')).toMatch(
        /log.filesMax.*needs a restart[^]*run lockstep apply --restart/,
      );
      expect([await pair.waitUntilProtected(), (await pair.status('primary'))?.pid]).toEqual([
        roles,
        pids[0],
      ]);
      void pair.server('primary').ended.then((code) => code === 142 && pair.start('primary'));
      expect(await site.apply('primary', '--restart')).toMatch(/primary is running again[^]*protected/);
      await site.agree();

      clearInterval(timer);
      await Promise.all(publishers.map((publisher) => publisher.finish()));
      await subscriber.drained(publishers);
      expect(checkDelivery(publishers, subscriber)).toMatchObject({ lost: 0, unexpected: 0 });
    },
  );

test(
  'beside the last release, apply changes both servers, from either one',
  { tags: ['long'] },
  async ({ skip }) => {
    const main = (await releasedProgram(LAST_RELEASE)) ?? skip();
    const site = await Site.create();
    const { pair } = site;
    pair.hosts.secondary = { ...pair.hosts.secondary, main };
    await pair.startBoth();
    for (const name of SERVERS) {
      await site.edit(name, { queues: { [`of-${name}`]: {} } });
      await site.apply(name);
      expect(await readFile(site.file(otherServer(name)), 'utf8')).toContain(`of-${name}`);
    }
    await site.agree();
  },
);
