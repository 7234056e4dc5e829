/**
 * How long clients wait if the whole machine of the active server fails, with the timing of a new profile. A
 * dead machine sends nothing, and does not even close its connections. So this test cuts its cable and
 * freezes its processes. Their lock stays taken until clients are served again. Source:
 * docs/PERFORMANCE.md.
 *
 * @module-tag long
 */
import { expect, test } from 'vitest';
import { ownNetwork } from '../io/programs/own-network.ts';
import { Program } from '../system/program.ts';
import { freshPair } from '../system/traffic.ts';
import { shippedTimes } from './shipped.ts';

const MOVING = '10.77.0.10';
const HOSTS = { primary: '10.77.0.2', secondary: '10.77.0.3' } as const;
const PORTS = { primary: 'port1', secondary: 'port2' } as const;
const RUNS = 5;
/** Only the active server accepts connections. Each one is reported with the time at which it was started. */
const KNOCKS = `setInterval(() => {
  const begun = Date.now();
  const socket = require('node:net').connect({ host: '${MOVING}', port: 1883 });
  const timer = setTimeout(() => socket.destroy(), 1000);
  socket.on('error', () => undefined);
  socket.on('connect', () => { clearTimeout(timer); socket.destroy(); console.log(begun, Date.now()); });
}, 100)`;

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

test.runIf(process.getuid?.() === 0)(
  'clients that know the moving address are served again while the file server still keeps the lock of a dead machine',
  async () => {
    const { first, second, client } = await ownNetwork();
    const machines = { primary: first, secondary: second };
    const pair = await freshPair([
      ...shippedTimes,
      `addresses={ site: { address: ${MOVING}/24, interface: eth0 } }`,
      ...['gateway.host=10.77.0.1', 'listeners.mqtt.host=0.0.0.0', 'listeners.mqtt.port=1883'],
      'peer.clientPort=1883',
    ]);
    for (const name of ['primary', 'secondary'] as const) {
      const [host, { inside, run }] = [HOSTS[name], machines[name]];
      run('ip', 'addr', 'add', `${host}/24`, 'dev', 'eth0');
      pair.places[name] = { ...pair.places[name], host, adminHost: host, command: inside };
      pair.start(name);
    }
    const taken: [begun: number, at: number][] = [];
    new Program([...client.inside, process.execPath, '-e', KNOCKS]).each((line) => {
      const [begun = 0, at = 0] = line.split(' ').map(Number);
      taken.push([begun, at]);
    });
    /** Resolves to the time of the first connection that was started after that moment. */
    const served = async (after: number): Promise<number> => {
      for (;;) {
        const found = taken.find(([begun]) => begun > after);
        if (found !== undefined) return found[1];
        await pause(10);
      }
    };

    // After the first start, the primary is always active.
    let [active, passive]: ['primary' | 'secondary', 'primary' | 'secondary'] = ['primary', 'secondary'];
    for (let run = 0; run < RUNS; run += 1) {
      await pair.server(passive).line(/switched to PASSIVE /);
      await served(Date.now());
      const server = pair.server(active);
      const all = [server.pid, await server.keeperPid(), await server.wardenPid()].filter(
        (pid) => pid !== null,
      );
      client.run('ip', 'link', 'set', PORTS[active], 'down');
      const from = pair.server(passive).lines.length;
      const diedAt = Date.now();
      for (const pid of all) process.kill(pid, 'SIGSTOP');
      const waited = (await served(diedAt)) - diedAt;
      console.log(`clients waited ${waited} ms`);
      expect(await pair.server(passive).line(/acquired lock on/, from)).toContain('.after-');
      for (const pid of all) process.kill(pid, 'SIGKILL');
      client.run('ip', 'link', 'set', PORTS[active], 'up');
      await server.ended;
      pair.start(active);
      [active, passive] = [passive, active];
    }
  },
);
