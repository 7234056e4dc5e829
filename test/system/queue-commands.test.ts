/**
 * Queues are created, browsed, purged and deleted on the pair of `npm start`. Source: README.md; docs/QUEUES.md.
 *
 * @module-tag integration
 */
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { appendFile, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { connectAsync } from 'mqtt';
import { expect, onTestFinished, test } from 'vitest';
import { projectDirectory } from '../../src/profile/index.ts';
import { ManualPage } from '../support/manual-page.ts';
import { NpmProject, waitUntilUp } from '../support/processes/npm-project.ts';
import { ServerUnderTest } from '../support/processes/pair.ts';

for (const isLong of [false, true])
  test(
    `by the README a message in a new queue survives a kill -9${isLong ? '; the queue survives a purge and a restart' : ''}`,
    { tags: isLong ? ['long'] : [] },
    async () => {
      const folder = await NpmProject.create();
      const env = { ...folder.environment, LOCKSTEP_HOME: folder.path, LOCKSTEP_PROFILE: folder.profile };
      const start = (line: string): ServerUnderTest => {
        const started = new ServerUnderTest(
          'primary',
          spawn('bash', ['-c', line], { cwd: projectDirectory, env }),
        );
        onTestFinished(async () => {
          started.kill('SIGTERM');
          await started.ended;
        });
        return started;
      };
      /** Returns the exit code and the output. */
      const type = async (line: string): Promise<string> => {
        const command = start(`exec 2>&1; ${line}`);
        return `${await command.ended} ${command.lines.join('\n')}`;
      };
      const lockstep = (words: string): Promise<string> => type(`bin/lockstep ${words}`);

      const first = start(`bin/lockstep pair --profile ${folder.profile}`);
      const pid = /kill -9 (\d+)/.exec(await first.line(/kill -9/))?.[1] ?? '';
      const outputs = [];
      for (const line of new ManualPage('../README.md').block('Try a queue', 'queue create'))
        outputs.push(await type(line.replace('PID', pid)));
      const message =
        /^0 number +0\ntopic +\$queue\/orders\ntime .*\nformat +UTF-8 text\npayload +three pumps\n\n1 message$/s;
      expect(outputs).toEqual(
        [/^0 .*created orders/s, /^0 /, message, /^0 /, /^0 /, message].map((pattern) =>
          expect.stringMatching(pattern),
        ),
      );
      expect(await lockstep('queue purge orders')).toMatch(/^5 .*It has 1 now.*add --yes/s);
      expect(await lockstep('queue purge orders --yes')).toMatch(/^0 .*\npurged 1 message from orders$/);
      expect(await lockstep("queue set orders --from 'plant/#' --size-max 20MB")).toBe('0 changed orders');
      if (!isLong) return;

      first.kill('SIGTERM');
      await first.ended;
      const second = start(`bin/lockstep pair --profile ${folder.profile}`);
      await waitUntilUp(second);
      expect(await lockstep('queue show orders')).toMatch(
        /^0 orders {2}0 messages; 0 consumers; 1 message purged\n[^]*\norigin +created by an operator\ntopics +'plant\/#'/,
      );

      const port = Number(/clients on port (\d+)/.exec(await second.line(/clients on port/))?.[1]);
      const client = await connectAsync(`mqtt://127.0.0.1:${port}`, {
        ...{ clientId: 'worker', protocolVersion: 5, reconnectPeriod: 0 },
        customHandleAcks: (_topic, _payload, _packet, done) => done(0x83),
      });
      onTestFinished(() => client.endAsync(true));
      const [payload, file] = [randomBytes(100_000), join(folder.path, 'payload')];
      for (const one of [payload, '\u001b[2Jbad']) await client.publishAsync('plant/1', one, { qos: 1 });
      await client.subscribeAsync('$queue/orders', { qos: 1 });
      await expect.poll(() => lockstep('queue show orders'), { timeout: 10_000 }).toContain('2 dead letters');
      await client.unsubscribeAsync('$queue/orders');
      expect(await lockstep('queue browse orders --dead-letters --from 1 --format text')).toMatch(
        /^0 number +1\ndead letter .*\npayload +\\u001b\[2Jbad\n\n1 of 2 dead letters$/s,
      );
      expect(await lockstep(`queue browse orders --dead-letters --payload 0 > ${file}`)).toBe('0 ');
      expect((await readFile(file)).equals(payload)).toBe(true);
      expect(await lockstep('queue return orders 1 7')).toMatch(
        /^5 1 dead letter returned to orders\nnot found: 7/,
      );
      expect(await lockstep('queue remove orders 0 --dead-letters --yes')).toMatch(
        /^0 .*\ndeleted 1 dead letter of orders$/,
      );
      expect(await lockstep('clients browse worker')).toBe('0 0 messages');

      const profile = join(folder.profile, 'primary', 'peer.yaml');
      await appendFile(profile, 'queues: { jobs: {} }\n');
      expect(await lockstep('apply --yes --on primary')).toMatch(/^0 /);
      await client.publishAsync('$queue/jobs', 'weld', { qos: 1 });
      expect(await lockstep('queue move jobs --text weld --to orders')).toMatch(
        /^5 This moves 1 message.*add --yes/s,
      );
      expect(await lockstep('queue export jobs | bin/lockstep queue import orders -')).toMatch(
        /^0 .*imported 1 message/s,
      );
      expect(await lockstep('queue remove orders --text weld --yes')).toMatch(
        /^0 .*\ndeleted 1 message of orders$/,
      );
      expect(await lockstep('queue delete jobs --yes')).toMatch(/^5 .*LS_QUEUE_IN_PROFILE/);
      expect(await lockstep('queue delete orders --yes')).toMatch(/^0 .*\ndeleted orders with 1 message$/);
      expect(await lockstep('queue list')).toMatch(/^0 queue +ready .*\njobs +1 .* no consumer$/);
      const log = await lockstep('log --orders');
      expect(log).toMatch(/browse.*dead letters of queue "orders", the payload of 0/);
      expect(client.connected).toBe(true);
    },
  );
