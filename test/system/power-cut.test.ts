/**
 * The machine of the active server loses power while idle MQTT clients and rhea are connected to the floating
 * addresses. Source: docs/clients/listeners.md.
 *
 * @module-tag integration
 */
import { expect, test } from 'vitest';
import { forms } from '../support/forms.ts';
import { ConnectedClients } from '../support/clients/client-waits.ts';
import { AMQP_LISTENER, rhea } from '../support/clients/device-snippets.ts';
import { FLOATING, PowerCutSite } from '../support/machines/power-cut.ts';
import { freshPair } from '../support/processes/traffic.ts';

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
    `the new active server resets ${count} dead connections, and those of AMQP clients`,
    { tags },
    async () => {
      const pair = await freshPair([
        'mqtt.connectionsMax=20000',
        'mqtt.connectionRateMax=0',
        ...AMQP_LISTENER,
      ]);
      const site = await PowerCutSite.start(pair, 'witness');
      const addresses = Object.values(FLOATING);
      const clients = site.run(site.machines.clients, [
        process.execPath,
        '-e',
        CLIENTS,
        String(count),
        ...addresses,
      ]);
      const amqp = new ConnectedClients(site, [rhea('floating address')]);
      await clients.waitForLine('all connected');
      const { clients: returned } = await amqp.throughPowerCut();
      await clients.waitForLine('all closed');
      console.log(clients.lines.at(-1));
      for (const address of addresses)
        expect(
          await pair.server(site.active).line(new RegExp(`Reset \\d+ connections .* at ${address}`)),
        ).toContain(` ${count / 2 + (address === FLOATING.four ? returned.length : 0)} `);
    },
  );
