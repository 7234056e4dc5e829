/**
 * Runs each client snippet of the manual through a power cut of the active server's machine, with the timing of a new
 * profile. Source: docs/clients/devices.md.
 *
 * @module-tag long
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { newAuthority, serverCertificate } from '../../src/io/certificates/index.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';
import { ConnectedClients, type Device } from '../support/clients/client-waits.ts';
import {
  AMQP_LISTENER,
  BOTH_ROLES,
  mosquitto,
  mqttJs,
  paho,
  proton,
  rhea,
  usedBlocks,
} from '../support/clients/device-snippets.ts';
import { durableSubscribers } from '../support/clients/manual-clients.ts';
import { FLOATING, PowerCutSite } from '../support/machines/power-cut.ts';
import { freshPair } from '../support/processes/traffic.ts';
import { ManualPage } from '../support/manual-page.ts';
import {
  balanced,
  bridge,
  browser,
  collectd,
  nodeRed,
  oneMessage,
  ownCommands,
  pahoC,
} from '../support/clients/more-device-snippets.ts';
import { defaultTiming } from './default-timing.ts';

const PASSWORD = 'a-password-of-the-tests';
const authority = newAuthority('tests');
const { certificate, key } = serverCertificate(authority, 'both', [FLOATING.four]);

const ELSEWHERE = durableSubscribers().map(({ page, line }): Device => ({
  name: `${page}: ${line}`,
  roles: ['subscriber'],
  files: () => ({
    ...{ 'ca.crt': authority.certificate, 'pump-7.crt': certificate, 'pump-7.key': key },
    'run.sh': `PASSWORD=${PASSWORD}\n${line.replace(/-t '[^']+'/, "-t 'down/#'")}`,
  }),
}));
const WITH_BOTH = [mqttJs, paho, pahoC, oneMessage, bridge, nodeRed, rhea];
const GROUPS = [
  {
    name: 'a floating address',
    devices: [
      ...[...WITH_BOTH, mosquitto, proton].map((device) => device('floating address')),
      browser,
      collectd,
      ...ELSEWHERE,
    ],
  },
  {
    name: 'two addresses',
    devices: [
      ...WITH_BOTH.map((device) => device('two addresses')),
      ...[ownCommands, balanced('HAProxy'), balanced('nginx')],
    ],
  },
  // Alone, because their setting of the kernel would hide a missing connect timeout in other clients.
  {
    name: 'two addresses and no connect timeout',
    devices: [mosquitto('two addresses'), proton('two addresses')],
  },
];

/** With TLS on the manual's ports, and the manual's user. */
async function startedSite(): Promise<PowerCutSite> {
  const directory = await scratchDirectory('devices');
  await writeFile(join(directory, 'crt'), certificate);
  await writeFile(join(directory, 'key'), key, { mode: 0o600 });
  const pair = await freshPair([
    ...defaultTiming,
    ...AMQP_LISTENER,
    ...[`tls.certificateFile=${directory}/crt`, `tls.keyFile=${directory}/key`],
    ...['mqtts', 'wss'].flatMap((name) => [`listeners.${name}.enabled=true`, `listeners.${name}.host=::`]),
    ...['listeners.mqtts.port=8883', 'peer.clientMqttsPort=8883'],
    ...['listeners.wss.port=8084', 'peer.clientWssPort=8084'],
  ]);
  const site = await PowerCutSite.start(pair, 'witness');
  const words = pair.arguments('user add', 'primary', ['ann', '--password-stdin']);
  const add = site.run(site.machines.primary, [process.execPath, ...words], pair.environment);
  add.writeLine(PASSWORD);
  add.closeInput();
  expect(await add.ended, add.stderr).toBe(0);
  return site;
}

describe.runIf(process.getuid?.() === 0)('after a power cut', () => {
  test.for(GROUPS)('clients with $name come back', async ({ devices }) => {
    const connected = new ConnectedClients(await startedSite(), devices);
    // This fails if a client gets no message. The benchmark `power-cut` has the times.
    const { newConnection, clients } = await connected.throughPowerCut();
    const all = [{ name: 'new connection', role: 'probe', ms: newConnection }, ...clients];
    console.log(
      all.map(({ name, role, ms }) => `${(ms / 1_000).toFixed(1)} s  ${name} (${role})`).join('\n'),
    );
  });
});

test('each snippet of the page is part of a client above', () => {
  for (const { files } of GROUPS.flatMap(({ devices }) => devices))
    for (const role of BOTH_ROLES) files(role, 'device0');
  expect(new ManualPage('clients/devices.md').blocks().filter((block) => !usedBlocks.has(block))).toEqual([]);
});
