/**
 * A second listener of the same kind on real ports, with its own certificate and its own address on the other
 * server.
 */
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { SystemClock } from '../../../src/io/system/index.ts';
import { loadProfile } from '../../../src/profile/index.ts';
import { createClientListeners } from '../../../src/server/clients/listeners.ts';
import { peerReference } from '../../../src/server/clients/peer-reference.ts';
import { TestAuthority } from '../../support/test-authority.ts';
import { scratchDirectory } from '../../support/scratch-directory.ts';

const SECRET_PATHS = ['certificateFile', 'keyFile'] as const;

test('each listener shows its own certificate, and names the other server as its clients reach it', async () => {
  const home = await scratchDirectory('further');
  const [plant, office] = [TestAuthority.create('Plant'), TestAuthority.create('Office')];
  const filesOf = (authority: TestAuthority): string => {
    const issued = authority.issueLocal();
    return SECRET_PATHS.map((key) => `${key}: ${issued[key]}`).join(', ');
  };
  const file = join(home, 'peer.yaml');
  await writeFile(
    file,
    `server: primary
pair: { name: test, secret: not-for-anybody-else }
peer: { host: 10.0.0.2, clientMqttsPort: 8884 }
lock: { file: share/lock.lck }
gateway: { host: 127.0.0.1 }
store: { path: store }
tls: { ${filesOf(plant)} }
listeners:
  mqtt: { enabled: false }
  mqtts: { enabled: true, port: 1 }
  more:
    office: { kind: mqtts, port: 2, failover: "office-2.example.org:8883", ${filesOf(office)} }
    yard: { kind: mqtts, port: 3 }
`,
  );
  const loaded = await loadProfile({ file, server: 'primary', home, sets: [], purpose: 'look' });
  const free = { port: 0 };
  const { mqtts, more } = loaded.listeners;
  const further = Object.entries(more).map(([name, place]) => [name, { ...place, ...free }]);
  const profile = {
    ...loaded,
    listeners: {
      ...loaded.listeners,
      mqtts: { ...mqtts, ...free },
      more: Object.fromEntries(further) as typeof more,
    },
  };
  const { listeners, certificates } = await createClientListeners({
    profile,
    clock: new SystemClock(),
    log: { write: () => undefined },
  });
  onTestFinished(() => Promise.all(listeners.map((listener) => listener.close())).then(() => undefined));
  const signedBy = async (n: number, authority: TestAuthority): Promise<unknown> => {
    await listeners[n]?.open({
      connected: () => ({ data: () => 0, drained: () => 0, ended: () => 0, closed: () => 0 }),
    });
    const port = listeners[n]?.port ?? 0;
    const socket = connect({ host: '127.0.0.1', port, servername: 'localhost', ca: authority.certificate });
    onTestFinished(() => void socket.destroy());
    await once(socket, 'secureConnect');
    return socket.authorized;
  };
  expect(listeners.map(({ name }) => name)).toEqual(['mqtts', 'more.office', 'more.yard']);
  expect(await signedBy(0, plant)).toBe(true);
  expect(await signedBy(1, office)).toBe(true);
  expect(await signedBy(2, plant)).toBe(true);
  expect(certificates).toHaveLength(2);
  expect(listeners.map((listener) => peerReference(profile, { transport: 'tls', listener }))).toEqual([
    '10.0.0.2:8884',
    'office-2.example.org:8883',
    null,
  ]);
});
