/** Faults that stop the work of a real client or service on a real pair, each with the problem that it must raise. */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { connect, createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { connectAsync, type IClientOptions, type MqttClient } from 'mqtt';
import pg from 'pg';
import { expect, onTestFinished, vi } from 'vitest';
import { SERVERS, type ServerName } from '../../../src/base/index.ts';
import { freePorts } from '../free-ports.ts';
import { smallDisks } from '../machines/small-disks.ts';
import { startDatabase } from '../servers/database.ts';
import { passwordOf, Slapd } from '../servers/slapd.ts';
import type { ProblemCause } from '../../../src/core/verdict/index.ts';
import type { PairUnderTest } from './pair.ts';
import { TestService } from './test-service.ts';

export const PATIENTLY = { timeout: 150_000, interval: 250 };

type Roles = Readonly<Record<'active' | 'passive', ServerName>>;

export type Fault = Readonly<{
  cause: ProblemCause;
  /** What the e-mail must say. */
  words: RegExp;
  holdsMessages: boolean;
  /** Runs before the servers start. The result causes the fault, and resolves when the work has been seen to fail. */
  prepare: (
    pair: PairUnderTest,
    set: (...settings: string[]) => void,
  ) => Promise<(roles: Roles) => Promise<void>>;
}>;

async function mqttClient(
  pair: PairUnderTest,
  server: ServerName,
  options: IClientOptions = {},
): Promise<MqttClient> {
  const url = `mqtt://127.0.0.1:${pair.ports[server].mqtt}`;
  const client = await connectAsync(url, { protocolVersion: 5, reconnectPeriod: 0, ...options });
  onTestFinished(() => client.endAsync(true));
  return client.on('error', () => undefined);
}

async function importInto(pair: PairUnderTest, server: ServerName, queue: string): Promise<void> {
  const { code, output } = await pair.run(`queue import ${queue} - --on`, server, [], '{"body":"pump"}\n');
  expect(code, output).toBe(0);
}

export const FAULTS = {
  'a queue with an old dead letter gets stuck': {
    ...{ cause: 'notAcknowledging', words: /Queue orders: .*acknowledged none/, holdsMessages: true },
    prepare: async (pair, set) => {
      set('queues.orders.messagesMax=1000');
      return async ({ active }) => {
        await importInto(pair, active, 'DLQ.orders');
        await vi.waitFor(
          async () => expect((await pair.status(active))?.problemsSince).toHaveProperty(['Queue orders']),
          PATIENTLY,
        );
        const worker = await mqttClient(pair, active, { customHandleAcks: () => undefined });
        await worker.subscribeAsync('$queue/orders', { qos: 1 });
        await importInto(pair, active, 'orders');
      };
    },
  },

  'a producer waits at a full queue': {
    ...{ cause: 'producerWaits', words: /Queue labels: .*"shop" is waiting for space/, holdsMessages: true },
    prepare: async (pair, set) => {
      const first = await freePorts(2);
      set('queues.labels.messagesMax=5', 'listeners.stomp.enabled=true');
      for (const [n, name] of SERVERS.entries())
        pair.serverSettings[name].push(`listeners.stomp.port=${first + n}`);
      return async ({ active }) => {
        let answers = '';
        const socket = connect(first + SERVERS.indexOf(active), '127.0.0.1').on('error', () => undefined);
        onTestFinished(() => void socket.destroy());
        socket.on('data', (bytes) => (answers += bytes.toString()));
        socket.write('CONNECT\naccept-version:1.2\nclient-id:shop\n\n\0');
        socket.write('SEND\ndestination:/queue/labels\nreceipt:r\n\nlabel\0'.repeat(6));
        await pair
          .server(active)
          .line(/"shop" is waiting for space in queue "labels".*LS_QUEUE_PRODUCER_WAITS/);
        expect(answers.match(/RECEIPT/g)).toHaveLength(5);
        expect((await pair.run('queue show labels --on', active)).output).toMatch(
          /producer +shop.*waiting\s+for\s+space/s,
        );
      };
    },
  },

  'a row of the registry is locked': {
    ...{ cause: 'serviceNowhere', words: /Service scan: .*runs nowhere/, holdsMessages: false },
    prepare: async (pair, set) => {
      const [database, service] = [await startDatabase(), await TestService.open(pair, 'scan')];
      set(
        'registry.kind=postgres',
        `registry.url=${database.url}`,
        'registry.heartbeat=1s',
        'registry.lease=4s',
      );
      set(`services.scan={ command: [${service.program}, ${service.file}], run: one }`);
      return async () => {
        const run = await pair.until('the service', async () => (await service.runs()).at(-1) ?? null);
        const forgotten = new pg.Client(database.url).on('error', () => undefined);
        await forgotten.connect();
        onTestFinished(() => forgotten.end());
        await forgotten.query('begin; select 1 from service_status for update');
        await service.waitForSilence(run.server, run.token);
      };
    },
  },

  "a monitored folder can't be used": {
    ...{ cause: 'folderBlocked', words: /Service inbox on .*can't process its files/, holdsMessages: false },
    prepare: async (pair, set) => {
      const folder = join(pair.home, 'inbox');
      await mkdir(folder);
      set(`services.inbox={ folder: ${folder}, topic: scans, settleTime: 100 }`);
      return async ({ active }) => {
        await writeFile(join(folder, 'first.pdf'), 'page');
        await vi.waitFor(() => expect(existsSync(join(folder, 'done/first.pdf'))).toBe(true), PATIENTLY);
        await vi.waitFor(async () => {
          await rm(join(folder, '.lockstep'), { recursive: true });
          await writeFile(join(folder, '.lockstep'), '');
        }, PATIENTLY);
        await writeFile(join(folder, 'second.pdf'), 'page');
        await pair.server(active).line(/LS_SERVICE_FOLDER/);
        expect(existsSync(join(folder, 'second.pdf'))).toBe(true);
      };
    },
  },

  'the checks of directory accounts are late': {
    ...{ cause: 'ldapLate', words: /Directory on .*apply late/, holdsMessages: false },
    prepare: async (pair, set) => {
      const slapd = await Slapd.create();
      let delayMs = 0;
      const relay = createServer((near) => {
        const far = connect(Number(new URL(slapd.urls.ldaps).port), '127.0.0.1');
        for (const [one, other] of [
          [near, far],
          [far, near],
        ])
          one.on('error', () => undefined).on('close', () => other.destroy());
        far.pipe(near.on('data', (bytes) => setTimeout(() => far.write(bytes), delayMs)));
      }).listen(0, '127.0.0.1');
      await once(relay, 'listening');
      onTestFinished(() => void relay.close());
      set(...slapd.sets, `ldap.servers=ldaps://127.0.0.1:${(relay.address() as AddressInfo).port}`);
      set(
        'ldap.recheckWithin=2s',
        'ldap.timeout=20s',
        'ldap.loginsWithoutTls=allow',
        'access.anonymous=allow',
      );
      return async ({ active }) => {
        await mqttClient(pair, active, { username: 'ann', password: passwordOf('ann') });
        delayMs = 600;
        await pair.server(active).line(/LDAP is too slow/);
      };
    },
  },

  'both disks are full': {
    ...{ cause: 'diskFull', words: /The pair: AT RISK.*disk/, holdsMessages: true },
    prepare: async (pair, set) => {
      const disks = await smallDisks(pair, 600);
      set('queues.orders.messagesMax=100000');
      return async ({ active }) => {
        const publisher = await mqttClient(pair, active);
        // Again and again, because the servers first give back their spare files.
        await vi.waitFor(async () => {
          for (const name of SERVERS) {
            const bytes = (await disks.free(name)) - 30e6;
            if (bytes > 10e6)
              execFileSync('fallocate', ['-l', `${bytes}`, join(disks.seen(name), `filler-${bytes}`)]);
          }
          await expect(publisher.publishAsync('$queue/orders', 'pump', { qos: 1 })).rejects.toThrow(/quota/i);
        }, PATIENTLY);
      };
    },
  },

  'no server may set the floating address': {
    ...{ cause: 'addressMissing', words: /Address 192\.0\.2\.10/, holdsMessages: true },
    prepare: async (pair, set) => {
      const command = ['setpriv', '--bounding-set', '-net_admin'];
      for (const name of SERVERS) pair.hosts[name] = { ...pair.hosts[name], command };
      set('addresses.site={ address: 192.0.2.10/32, interface: lo }');
      return async ({ active }) => {
        await pair.server(active).line(/192\.0\.2\.10.*not permitted/);
        expect(execFileSync('ip', ['address', 'show', 'lo']).toString()).not.toContain('192.0.2.10');
      };
    },
  },

  'a second machine claims to be the standby': {
    ...{ cause: 'rivalPeer', words: /two machines claim to be the/i, holdsMessages: false },
    prepare:
      async (pair) =>
      async ({ active, passive }) => {
        const first = await freePorts(4);
        const keys = ['backchannel', 'admin', 'web', 'listeners.mqtt'];
        const own = [
          ...keys.map((key, n) => `${key}.port=${first + n}`),
          `store.path=${join(pair.home, 'copy')}`,
        ];
        pair.start(
          passive,
          own.flatMap((setting) => ['--set', setting]),
        );
        await vi.waitFor(async () => {
          expect((await pair.run('status --short', active)).output).toMatch(
            /Do now: Stop the server on the machine/,
          );
        }, PATIENTLY);
      },
  },

  "the active server's disk crawls": {
    ...{ cause: 'slowDisk', words: /Disk on the .* is slow/, holdsMessages: false },
    prepare: async (pair) => {
      for (const name of SERVERS) {
        const [image, path] = [join(pair.home, `${name}.img`), pair.storePath(name)];
        await mkdir(path, { recursive: true });
        execFileSync('sh', [
          '-ec',
          'truncate -s 2G "$0"; mkfs.ext4 -q "$0"; mount -o loop "$0" "$1"; rmdir "$1/lost+found"',
          image,
          path,
        ]);
        onTestFinished(() => void spawnSync('umount', ['-l', path]));
      }
      return async ({ active }) => {
        const publisher = await mqttClient(pair, active);
        await publisher.subscribeAsync('unused', { qos: 1 });
        const script =
          'while fsfreeze -f "$0"; do read -rt 1; s=$?; fsfreeze -u "$0"; [ $s -gt 128 ] || exit; done';
        const crawl = spawn('bash', ['-c', script, pair.storePath(active)]);
        onTestFinished(async () => void (await once(crawl.stdin.end() && crawl, 'exit')));
        const timer = setInterval(() => publisher.publish('level', '1', { qos: 1, retain: true }), 200);
        onTestFinished(() => clearInterval(timer));
        await vi.waitFor(async () => {
          const start = performance.now();
          await publisher.publishAsync('level', '2', { qos: 1, retain: true });
          expect(performance.now() - start).toBeGreaterThan(500);
        }, PATIENTLY);
      };
    },
  },
} as const satisfies Record<string, Fault>;
