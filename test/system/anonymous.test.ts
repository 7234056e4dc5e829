/**
 * Anonymous clients behind a proxy, and the upgrade of a pair whose profile does not mention them.
 *
 * @module-tag integration
 */
import { once } from 'node:events';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import WebSocket from 'ws';
import { SERVERS } from '../../src/base/index.ts';
import { LAST_RELEASE, releasedProgram } from '../support/processes/releases.ts';
import { freshPair, protectedPair } from '../support/processes/traffic.ts';
import { shippedProfile } from '../support/shipped-profiles.ts';

const CONNECT = Buffer.from('100c00044d5154540402003c0000', 'hex');
const [ACCEPTED, NOT_AUTHORISED] = [0, 5];

test('a client behind a proxy on the same machine does not count as loopback', async () => {
  const sets = [
    'access.anonymous=loopback',
    'listeners.mqtt.proxyProtocol=required',
    'listeners.ws.enabled=true',
  ];
  const { pair, active } = await protectedPair(sets);
  const { mqtt, ws } = pair.ports[active];
  const overWebSocket = async (headers: Record<string, string>): Promise<number> => {
    const socket = new WebSocket(`ws://127.0.0.1:${ws}`, 'mqtt', { headers });
    await once(socket, 'open');
    socket.send(CONNECT);
    return (await once(socket, 'message').finally(() => socket.terminate()))[0][3];
  };
  expect(await overWebSocket({})).toBe(ACCEPTED);
  for (const name of ['X-Forwarded-For', 'Forwarded', 'X-Real-IP'])
    expect(await overWebSocket({ [name]: '127.0.0.1' })).toBe(NOT_AUTHORISED);
  for (const header of ['PROXY TCP4 192.0.2.7 127.0.0.1 4000 1883', 'PROXY UNKNOWN']) {
    const socket = connect(mqtt, '127.0.0.1');
    socket.write(Buffer.concat([Buffer.from(`${header}\r\n`), CONNECT]));
    expect((await once(socket, 'data').finally(() => socket.destroy()))[0][3]).toBe(NOT_AUTHORISED);
  }
});

test('an upgrade stops before the restart of the standby, until its profile has the key', async ({
  skip,
}) => {
  const main = (await releasedProgram(LAST_RELEASE)) ?? skip();
  const pair = await freshPair();
  const [directory, today] = [join(pair.home, 'profiles'), pair.hosts.secondary.main];
  for (const name of SERVERS) {
    await mkdir(join(directory, name), { recursive: true });
    const text = (await shippedProfile(name)).replace(/mqtt: \{ /, '$&proxyProtocol: required, ');
    await writeFile(join(directory, name, 'peer.yaml'), text);
    pair.hosts[name] = {
      ...pair.hosts[name],
      main,
      environment: { LOCKSTEP_PROFILE: directory, LOCKSTEP_RESTARTS: 'yes' },
    };
  }
  await pair.startBoth();
  const { pid } = (await pair.status('secondary')) ?? {};
  pair.hosts.secondary = { ...pair.hosts.secondary, main: today };
  const run = async (command: string, ...flags: string[]): Promise<string> =>
    (await pair.run(command, 'secondary', ['--profile', directory, ...flags])).output;
  for (const flags of [[], ['--anyway']])
    expect(await run('restart', ...flags)).toMatch(
      /was not restarted[^]*anonymous: deny.*LS_PROFILE_ANONYMOUS/,
    );
  // The last release runs this before a restart from the web console, and shows the line.
  expect(await run('serve', '--check-program')).toMatch(
    /^lockstep: .*anonymous: deny.* \[LS_PROFILE_ANONYMOUS\]$/m,
  );
  expect(await pair.status('secondary')).toMatchObject({ pid });

  const file = join(directory, 'secondary/peer.yaml');
  await writeFile(file, (await readFile(file, 'utf8')).replace('#anonymous: deny', 'anonymous: allow'));
  expect(await run('serve', '--check-program')).toBe('');
  await run('stop');
  pair.start('secondary');
  await pair.waitForState('secondary', 'PASSIVE');
  await run('apply', '--yes');
  for (const name of SERVERS) expect((await pair.status(name))?.profile?.different ?? []).toEqual([]);
});
