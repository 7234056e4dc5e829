/**
 * Migrates from a real ActiveMQ to a pair, with the settings of docs/setup/from-other-brokers.md. The programs
 * that have not moved yet use STOMP, which reaches the same topics and queues as JMS.
 *
 * @module-tag long
 */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdir, symlink, writeFile } from 'node:fs/promises';
import { connect as connectTo, type Socket } from 'node:net';
import { basename, join } from 'node:path';
import mqtt from 'mqtt';
import { expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { connect, connected } from '../support/clients/mqtt-js.ts';
import { ClientProcess } from '../support/processes/client-process.ts';
import { freshPair } from '../support/processes/traffic.ts';
import { freePort } from '../support/free-ports.ts';
import { ManualPage } from '../support/manual-page.ts';

const PAGE = new ManualPage('setup/from-other-brokers.md');
const STEPS = 'Migrate while both brokers are running';
const QOS_1 = 'ActiveMQ.MQTT.QoS:1\n';
const HOME = '/usr/share/activemq';
const LIBRARIES = ['mqtt-client', 'hawtbuf', 'hawtdispatch', 'hawtdispatch-transport'].map(
  (name) => `/usr/share/java/${name}.jar`,
);
const hasActiveMq = [HOME, ...LIBRARIES].every((path) => existsSync(path));
if (!hasActiveMq) console.warn('no activemq or no libmqtt-client-java: the migration is not tested');

async function startActiveMq(directory: string, mqttPort: number, stompPort: number): Promise<void> {
  const file = join(directory, 'activemq.xml');
  const [beans, core] = [
    'http://www.springframework.org/schema/beans',
    'http://activemq.apache.org/schema/core',
  ];
  await writeFile(
    file,
    `<beans xmlns="${beans}" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
      xsi:schemaLocation="${beans} ${beans}/spring-beans.xsd ${core} ${core}/activemq-core.xsd">
    <broker xmlns="${core}" useJmx="false" dataDirectory="${directory}/activemq">
      ${PAGE.block('Queues', 'compositeQueue').join('\n')}
      <transportConnectors>
        <transportConnector uri="mqtt://127.0.0.1:${mqttPort}"/>
        <transportConnector uri="stomp://127.0.0.1:${stompPort}"/>
      </transportConnectors>
    </broker></beans>`,
  );
  await mkdir(join(directory, 'lib'));
  for (const library of LIBRARIES) await symlink(library, join(directory, 'lib', basename(library)));
  const places = [`home=${HOME}`, `base=${directory}`];
  const java = ['java', '-XX:TieredStopAtLevel=1', ...places.map((place) => `-Dactivemq.${place}`)];
  const broker = new ClientProcess([
    ...java,
    '-jar',
    `${HOME}/bin/activemq.jar`,
    'start',
    `xbean:file:${file}`,
  ]);
  const listens = async (): Promise<string> => {
    const socket = connectTo(stompPort, '127.0.0.1');
    const result = await once(socket, 'connect').then(
      () => 'listens',
      () => broker.lines.join('\n') + broker.stderr,
    );
    socket.destroy();
    return result;
  };
  await expect.poll(listens, { interval: 500, timeout: 120_000 }).toBe('listens');
}

class StompClient {
  heard = '';
  readonly #socket: Socket;
  #receipts = 0;

  constructor(port: number) {
    this.#socket = connectTo(port, '127.0.0.1').setEncoding('utf8');
    this.#socket.on('data', (text: string) => (this.heard += text)).on('error', () => undefined);
    this.#socket.write('CONNECT\n\n\0');
    onTestFinished(() => void this.#socket.destroy());
  }

  /** Resolves when the broker has confirmed the frame. */
  async ask(command: 'SEND' | 'SUBSCRIBE', destination: string, body = '', headers = ''): Promise<void> {
    const receipt = ++this.#receipts;
    this.#socket.write(
      `${command}\ndestination:${destination}\npersistent:true\n${headers}receipt:${receipt}\n\n${body}\0`,
    );
    while (!this.heard.includes(`receipt-id:${receipt}\n`)) await once(this.#socket, 'data');
  }
}

test.runIf(hasActiveMq)(
  'topics and a queue move from ActiveMQ without a loss, through a failover',
  async () => {
    const [mqttPort, stompPort] = [await freePort(), await freePort()];
    const address = `mqtt://127.0.0.1:${mqttPort}`;
    const profile = [...PAGE.code(STEPS, 2), ...PAGE.block('Queues', 'queues:')].join('\n');
    const { forwards, queues } = parse(profile.replace('mqtt://old.example.org', address)) as Record<
      string,
      unknown
    >;
    const pair = await freshPair([`queues=${JSON.stringify(queues)}`]);
    for (const own of Object.values(pair.serverSettings)) own.push(`forwards=${JSON.stringify(forwards)}`);
    await startActiveMq(pair.home, mqttPort, stompPort);
    const { active, passive } = await pair.startBoth();
    const list = async (): Promise<string> => (await pair.run('forward list --on', passive)).output;
    await expect.poll(list, { interval: 1_000 }).toContain('running; nothing queued');

    const old = new StompClient(stompPort);
    await old.ask('SUBSCRIBE', '/topic/cmd.>');
    const moved = connect(pair, { clientId: 'moved', clean: false });
    onTestFinished(() => moved.endAsync(true));
    const heard = new Set<string>();
    moved.on('message', (topic, payload) => heard.add(`${topic} ${String(payload)}`));
    await connected(moved);
    await moved.subscribeAsync(['plant/+/value', '$queue/orders'], { qos: 1 });

    // Without the property, ActiveMQ delivers a persistent message with QoS 0.
    const qos = new Promise((resolve) =>
      moved.once('message', (_topic, _payload, packet) => resolve(packet.qos)),
    );
    await old.ask('SEND', '/topic/plant.3.value', 'plain');
    expect(await qos).toBe(0);

    const sent: string[] = [];
    for (let number = 1; number <= 200; number += 1) {
      if (number === 100) pair.server(active).kill('SIGKILL');
      await old.ask('SEND', '/topic/plant.3.value', String(number), QOS_1);
      await old.ask('SEND', '/queue/orders', String(number), QOS_1);
      sent.push(`plant/3/value ${number}`, `plant/orders ${number}`);
    }
    await expect.poll(() => sent.filter((message) => !heard.has(message))).toEqual([]);
    await moved.publishAsync('cmd/3/stop', 'now', { qos: 1 });
    await expect.poll(() => old.heard).toMatch(/destination:\/topic\/cmd\.3\.stop\n[^\0]*\nnow\0/);

    await expect.poll(list, { interval: 1_000 }).toContain('nothing queued');
    pair.server(passive).kill('SIGTERM');
    await pair.server(passive).ended;
    for (const own of Object.values(pair.serverSettings)) own.pop();
    await pair.startBoth();
    const [end = '', unsubscribe = ''] = PAGE.code(STEPS, 5);
    expect(await pair.run(`${end.replace('lockstep ', '')} --on`, active, ['--yes'])).toMatchObject({
      code: 0,
    });

    /** Whether the old broker still keeps messages for the forward. The marker arrives after those. */
    const collects = async (): Promise<boolean> => {
      await old.ask('SEND', '/topic/plant.3.value', 'late');
      const client = mqtt.connect(address, { clientId: 'lockstep', clean: false });
      const payloads: string[] = [];
      client.on('message', (_, payload) => payloads.push(String(payload)));
      await client.subscribeAsync('plant/#', { qos: 1 });
      await old.ask('SEND', '/topic/plant.3.value', 'marker');
      await expect.poll(() => payloads).toContain('marker');
      await client.endAsync();
      return payloads.includes('late');
    };
    expect(await collects()).toBe(true);
    execFileSync('sh', ['-c', unsubscribe.replace('old.example.org', `127.0.0.1 -p ${mqttPort}`)]);
    expect(await collects()).toBe(false);
  },
);
