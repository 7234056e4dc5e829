/**
 * A real pair reports how long its clients would wait after a power cut: in `doctor`, in the list of clients and in
 * the web console. Source: docs/clients/devices.md, "Wait after a power cut".
 *
 * @module-tag integration
 */
import { connectAsync } from 'mqtt';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import type { ServerName } from '../../src/base/index.ts';
import type { ResponseOf } from '../../src/cli/target-options.ts';
import { isolatedNetwork, type Machine } from '../support/machines/network-namespace.ts';
import { closeBrowser, picture, signedIn } from '../support/browser/pages.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { ClientProcess } from '../support/processes/client-process.ts';
import { freshPair, protectedPair } from '../support/processes/traffic.ts';

afterAll(closeBrowser);

async function connect(
  pair: PairUnderTest,
  server: ServerName,
  clientId: string,
  keepalive: number,
): Promise<void> {
  const client = await connectAsync(`mqtt://127.0.0.1:${pair.ports[server].mqtt}`, { clientId, keepalive });
  onTestFinished(() => client.endAsync(true));
}

test("doctor and the console of the standby show slow clients, and doctor's verdict stays", async () => {
  const { pair, active, passive } = await protectedPair();
  for (const [clientId, keepalive] of Object.entries({ 'press-1': 60, 'press-2': 60, 'oven-1': 5 }))
    await connect(pair, active, clientId, keepalive);
  const sentence = '2 of 3 clients would notice a power cut only after 60 to 120 s';

  const { code, output } = await pair.run('doctor --json --on', passive);
  const { findings } = JSON.parse(output) as ResponseOf<'POST /doctor'>;
  const problems = findings.filter(({ gravity }) => gravity !== 'fine');
  expect(problems).toContainEqual(
    expect.objectContaining({ check: 'clients', text: expect.stringContaining(sentence) }),
  );
  // A slow disk of the test machine is a problem too.
  expect(code).toBe(problems.length === 1 ? 0 : 12);
  expect((await pair.run('clients list', passive, ['--slow-failover'])).output).toMatch(
    /^press-1 .*, after a power cut: 60 to 120 s\npress-2 .*$/,
  );

  const page = await signedIn(pair, passive);
  await page.getByText(sentence).waitFor();
  await page.getByRole('link', { name: 'slow clients' }).click();
  await page.getByRole('heading', { name: '2 of 3' }).waitFor();
  await page.getByText('lockstep help clients/devices').waitFor();
  expect(await page.getByRole('cell', { name: '60 to 120 s' }).count()).toBe(2);
  await picture(page, 'slow-clients');
  await page.getByRole('combobox', { name: 'Filter' }).selectOption('all clients');
  await page.getByRole('link', { name: 'oven-1' }).click();
  // On a busy machine, the test pair has longer timeouts, which change the number.
  await page.getByRole('term').getByText('power cut').waitFor();
});

/** Each argument is `<client ID of four letters>@<host>@<port>`. Port 1884 gets a PROXY header. */
const CLIENTS = `for (const [id, host, port] of process.argv.slice(1).map((word) => word.split('@')))
  (function connect() {
    const socket = require('node:net').connect(port, host);
    if (port === '1884') socket.write('PROXY TCP4 192.0.2.7 192.0.2.8 40123 1883\\r\\n');
    socket.write(Buffer.concat([Buffer.from('101000044d5154540402003c0004', 'hex'), Buffer.from(id)]));
    socket.once('data', () => console.log(id)).on('error', () => setTimeout(connect, 100));
  })();`;

test.runIf(process.getuid?.() === 0)(
  'the wait depends on the address that a client used, and on whether the standby can reset connections',
  { tags: ['long'] },
  async () => {
    const { first, second, client } = await isolatedNetwork();
    const pair = await freshPair([
      'addresses={ site: { address: 10.77.0.10/24, interface: eth0 } }',
      'listeners.more={ lb: { host: 0.0.0.0, port: 1884, proxyProtocol: required } }',
      ...[
        'gateway.host=10.77.0.1',
        'listeners.mqtt.host=::',
        'listeners.mqtt.port=1883',
        'peer.clientPort=1883',
      ],
    ]);
    for (const [server, host, { inside, run }] of [
      ['primary', '10.77.0.2', first],
      ['secondary', '10.77.0.3', second],
    ] as const) {
      run('ip', 'addr', 'add', `${host}/24`, 'dev', 'eth0');
      pair.hosts[server] = { ...pair.hosts[server], host, adminHost: host, command: inside };
    }
    await pair.start('primary', ['--new-pair']).line(/switched to STANDALONE/);
    await pair.start('secondary').line(/switched to PASSIVE /);
    const connected = async ({ inside }: Machine, ...words: string[]): Promise<void> => {
      const clients = new ClientProcess([...inside, process.execPath, '-e', CLIENTS, ...words]);
      for (const word of words) await clients.waitForLine(word.slice(0, 4));
    };
    await connected(
      client,
      'flot@10.77.0.10@1883',
      'owns@10.77.0.2@1883',
      'lbfl@10.77.0.10@1884',
      'lbow@10.77.0.2@1884',
    );
    await connected(
      first,
      'loc4@127.0.0.1@1883',
      'loc6@::1@1883',
      'locf@10.77.0.10@1883',
      'lblo@127.0.0.1@1884',
    );
    const listed = async (...flags: string[]): Promise<ResponseOf<'GET /clients'>> => {
      const words = pair.arguments('clients list', 'primary', ['--json', ...flags]);
      const program = new ClientProcess([...first.inside, process.execPath, ...words], pair.environment);
      await program.ended;
      return JSON.parse(program.lines.join('\n')) as ResponseOf<'GET /clients'>;
    };
    const causes = ({ clients }: ResponseOf<'GET /clients'>): object =>
      Object.fromEntries(clients.map(({ clientId, powerCut }) => [clientId, powerCut?.cause]));
    const slow = { owns: 'ownAddress', lbow: 'balancer', lblo: 'localBalancer' };
    const local = { loc4: 'local', loc6: 'local', locf: 'local' };
    expect(causes(await listed('--all'))).toEqual({ ...slow, ...local, flot: 'reset', lbfl: 'reset' });

    pair.server('secondary').kill('SIGTERM');
    await pair.server('secondary').ended;
    const command = [...second.inside, 'setpriv', '--bounding-set=-net_raw'];
    pair.hosts.secondary = { ...pair.hosts.secondary, command };
    await pair.start('secondary').line(/switched to PASSIVE /);
    const page = await listed('--slow-failover');
    expect(causes(page)).toEqual({ ...slow, flot: 'notReset', lbfl: 'notReset' });
    expect(JSON.stringify(page.waits)).toMatch(/The secondary reports: .* CAP_NET_RAW/);
  },
);
