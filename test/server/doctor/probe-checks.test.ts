/** What `lockstep doctor` finds out about forwards, triggers and services. Source: docs/operate/doctor.md. */
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { loadProfile } from '../../../src/profile/index.ts';
import { probeFindings, type ProbeScope } from '../../../src/server/doctor/probe-checks.ts';
import { freePorts } from '../../support/free-ports.ts';
import { scratchDirectory } from '../../support/scratch-directory.ts';

async function found(sections: object, scope: ProbeScope): Promise<string[]> {
  const profile = await loadProfile({
    ...{ file: 'peer.yaml', server: 'primary', home: '/', sets: [], purpose: 'look' },
    text: JSON.stringify({
      server: 'primary',
      pair: { name: 'plant', secret: 'a-secret-of-the-tests-0123456789' },
      ...{
        peer: { host: '127.0.0.1' },
        lock: { kind: 'witness', at: '127.0.0.1' },
        store: { path: 'store' },
      },
      ...sections,
    }),
  });
  return (await probeFindings(profile, scope)).map(
    ({ check, gravity, text }) => `${check} ${gravity}: ${text}`,
  );
}

test("a forward's file that this server can't read is something to repair", async () => {
  const home = await scratchDirectory('doctor-forwards');
  const cloud = { from: 'a/#', to: 'mqtts://127.0.0.1', user: 'ann', passwordFile: join(home, 'password') };
  await writeFile(cloud.passwordFile, 'secret');
  expect(await found({ forwards: { cloud } }, 'files')).toEqual([]);
  expect(await found({ forwards: { cloud: { ...cloud, caFile: join(home, 'ca') } } }, 'files')).toEqual([
    expect.stringMatching(/^forwards repair: forwards.cloud.caFile: /),
  ]);
});

test.each([
  ['mqtt', ['open'], 'fine'],
  ['mqtt', ['open', 'closed'], 'think'],
  // The standby of another pair keeps its ports closed.
  ['amqp', ['open', 'closed'], 'fine'],
  ['amqp', ['closed'], 'think'],
] as const)('a forward to %s at the ports %j is: %s', async (scheme, ports, gravity) => {
  const server = createServer((socket) => socket.on('error', () => undefined)).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const numbers = { open: (server.address() as AddressInfo).port, closed: await freePorts(1) };
  const to = ports.map((port) => `${scheme}://127.0.0.1:${numbers[port]}`);
  const from = scheme === 'amqp' ? '$queue/orders' : 'a/#';
  expect(await found({ queues: { orders: {} }, forwards: { cloud: { to, from } } }, 'forwards')).toEqual([
    expect.stringContaining(`forwards ${gravity}: `),
  ]);
});

test('the programs of triggers and services are something to think about, but only for a running server', async () => {
  const program = join(await scratchDirectory('doctor-programs'), 'run.sh');
  await writeFile(program, '#!/bin/sh\r\n', { mode: 0o700 });
  const sections = {
    triggers: { page: { script: [program] } },
    services: { report: { command: [program] } },
  };
  expect(await found(sections, 'all')).toEqual([
    `triggers think: triggers.page.script: ${program} has the line ends of Windows.`,
    `services think: services.report.command: ${program} has the line ends of Windows.`,
  ]);
  expect(await found(sections, 'forwards')).toEqual([]);
});
