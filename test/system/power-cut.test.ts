/**
 * The machine of the active server loses power while idle clients are connected to the floating addresses. Source:
 * docs/SERVICES.md.
 *
 * @module-tag integration
 */
import { expect, onTestFinished, test } from 'vitest';
import { forms } from '../forms.ts';
import { ownNetwork } from '../io/programs/own-network.ts';
import { Program } from './program.ts';
import { freshPair } from './traffic.ts';

const HOSTS = { primary: '10.77.0.2', secondary: '10.77.0.3' } as const;
const FLOATING = ['10.77.0.10', 'fd77::10'];

/** Connects without a keep-alive and then sends nothing, so that only a reset can end a connection. */
const CLIENTS = `const [count, ...hosts] = process.argv.slice(1);
let [started, open, first] = [0, 0, null];
const connect = (n) => {
  const id = Buffer.from(String(n).padStart(6, '0'));
  const socket = require('node:net').connect(1883, hosts[n % hosts.length]);
  socket.write(Buffer.concat([Buffer.from('101200044d515454040200000006', 'hex'), id]));
  socket.once('data', () => {
    socket.removeAllListeners('close').on('close', () => {
      first ??= Date.now();
      if ((open -= 1) === 0) console.log('all closed within', Date.now() - first, 'ms');
    });
    if ((open += 1) === Number(count)) console.log('all connected');
    if (started < count) connect(started++);
  });
  socket.on('error', () => undefined).on('close', () => setTimeout(connect, 100, n));
};
while (started < 50) connect(started++);`;

for (const { count, tags } of forms(100, 10_000))
  test.runIf(process.getuid?.() === 0)(
    `the new active server resets ${count} dead connections`,
    { tags },
    async () => {
      const { first, second, client } = await ownNetwork();
      const machines = { primary: first, secondary: second };
      const pair = await freshPair([
        'addresses={ four: { address: 10.77.0.10/24, interface: eth0 }, six: { address: "FD77:0::10/64", interface: eth0 } }',
        ...[
          'gateway.host=10.77.0.1',
          'listeners.mqtt.host=::',
          'listeners.mqtt.port=1883',
          'peer.clientPort=1883',
        ],
        ...['mqtt.connectionsMax=20000', 'mqtt.connectionRateMax=0'],
      ]);
      client.run('ip', 'addr', 'add', 'fd77::1/64', 'dev', 'br0', 'nodad');
      for (const server of ['primary', 'secondary'] as const) {
        const [host, { inside, run }] = [HOSTS[server], machines[server]];
        run('ip', 'addr', 'add', `${host}/24`, 'dev', 'eth0');
        pair.places[server] = { ...pair.places[server], host, adminHost: host, command: inside };
        pair.start(server);
      }
      const [active, standby] = [pair.server('primary'), pair.server('secondary')];
      await standby.line(/switched to PASSIVE /);
      const clients = new Program([
        ...client.inside,
        process.execPath,
        '-e',
        CLIENTS,
        String(count),
        ...FLOATING,
      ]);
      await clients.says('all connected');
      // The standby learns of connections a moment later, and nothing shows when.
      await new Promise((resolve) => setTimeout(resolve, 1_500));
      const processes = [active.pid, await active.keeperPid(), await active.wardenPid()].flatMap(
        (pid) => pid ?? [],
      );
      client.run('ip', 'link', 'set', 'port1', 'down');
      onTestFinished(() => void client.run('ip', 'link', 'set', 'port1', 'up'));
      for (const pid of processes) process.kill(pid, 'SIGKILL');
      await clients.says('all closed');
      console.log(clients.lines.at(-1));
      for (const address of FLOATING)
        expect(await standby.line(new RegExp(`Reset \\d+ connections .* at ${address}`))).toContain(
          ` ${count / 2} `,
        );
    },
  );
