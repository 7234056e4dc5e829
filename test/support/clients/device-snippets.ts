/**
 * Makes programs of the snippets in docs/clients/devices.md. The connection settings come from the manual,
 * and only the code that prints and publishes messages is added.
 */
import { ManualPage } from '../manual-page.ts';
import type { Device, Role } from './client-waits.ts';
import { pythonWithPaho, pythonWithProton } from '../machines/tools.ts';

export type Addresses = 'floating address' | 'two addresses';

export const BOTH_ROLES: readonly Role[] = ['subscriber', 'publisher'];
const PAGE = new ManualPage('clients/devices.md');
const MOSQUITTO = 'mosquitto_sub and mosquitto_pub';
/** The blocks of the page that have been read. */
export const usedBlocks = new Set<string>();

/** Returns the block of code that contains these words, with this client ID and its topics. */
export function snippet(heading: string, words: string, id: string): string {
  const block = PAGE.block(heading, words).join('\n');
  usedBlocks.add(block);
  return block
    .replace(/pump-7|(?<=-i |connection )plant/g, id)
    .replaceAll('plant/pump', `up/${id}`)
    .replace('plant/#', 'down/#');
}

/** Replaces the line that starts with the same word as `lines`. */
export function withLine(text: string, lines: string): string {
  const line = new RegExp(`^ *${/^\w+/.exec(lines)?.[0] ?? ''}\\b.*`, 'm');
  if (!line.test(text)) throw new Error(`no line to replace with ${lines}`);
  return text.replace(line, () => lines);
}

/** Returns the snippet with these words. For two addresses, the manual replaces one of its lines. */
function snippetFor(addresses: Addresses, heading: string, words: string, id: string): string {
  const floating = snippet(heading, words, id);
  return addresses === 'two addresses' ? withLine(floating, snippet(heading, '10.77.0.3', id)) : floating;
}

/** For clients that take only one address. */
export const hostFor = (addresses: Addresses, text: string): string =>
  addresses === 'two addresses' ? text.replace('10.77.0.10', 'lockstep.example.org') : text;

/** `change`: of the snippet. */
export const mqttJs = (addresses: Addresses, change = (text: string): string => text): Device => ({
  name: `MQTT.js, ${addresses}`,
  roles: BOTH_ROLES,
  files(role, id) {
    const connect = snippetFor(addresses, 'MQTT.js', 'mqtt.connect', id);
    const work =
      role === 'subscriber'
        ? `client.subscribe('down/#', { qos: 1 }).on('message', (_, payload) => console.log(String(payload)));`
        : `require('node:readline').createInterface({ input: process.stdin })
             .on('line', (line) => client.publish('up/${id}', line, { qos: 1 }));`;
    const lines = [
      `const mqtt = require('mqtt');`,
      change(connect),
      `client.on('error', console.error);`,
      work,
    ];
    return { 'client.cjs': lines.join('\n'), 'run.sh': '"$NODE" client.cjs' };
  },
});

export const paho = (addresses: Addresses): Device => ({
  name: `Paho for Python, ${addresses}`,
  roles: BOTH_ROLES,
  files(role, id) {
    const part = (words: string): string => snippet('Paho for Python', words, id);
    const work =
      role === 'subscriber'
        ? `client.on_connect = lambda *_: client.subscribe("down/#", 1)
client.on_message = lambda _client, _data, message: print(message.payload.decode())`
        : `import sys, threading
def publish():
    for line in sys.stdin:
        client.publish("up/${id}", line, 1)
threading.Thread(target=publish).start()`;
    const connect = part(addresses === 'two addresses' ? 'itertools.cycle' : 'loop_forever');
    return {
      'client.py': [part('mqtt.Client'), work, connect].join('\n'),
      'run.sh': `${pythonWithPaho()} -u client.py`,
    };
  },
});

export const mosquitto = (addresses: Addresses): Device => ({
  name: `mosquitto_sub and mosquitto_pub, ${addresses}`,
  roles: BOTH_ROLES,
  files(role, id) {
    const lines = snippet(MOSQUITTO, 'readings', id).split('\n');
    const line = lines[role === 'subscriber' ? 0 : 1] ?? '';
    const before = addresses === 'two addresses' ? snippet(MOSQUITTO, 'sysctl', id) : '';
    return { 'run.sh': `${before}\n${hostFor(addresses, line.replace('< readings', ''))}` };
  },
});

/** The settings of a pair for the clients below. */
export const AMQP_LISTENER = [
  'listeners.amqp.enabled=true',
  'listeners.amqp.host=::',
  'listeners.amqp.port=5672',
];

export const rhea = (addresses: Addresses): Device => ({
  name: `rhea (AMQP), ${addresses}`,
  roles: BOTH_ROLES,
  files(role, id) {
    const work =
      role === 'subscriber'
        ? `connection.open_receiver({ name: 'down', source: { address: 'topic://down/#', durable: 2 } })
             .on('message', ({ message }) => console.log(String(message.body.content)));`
        : `const sender = connection.open_sender('topic://up/${id}');
           require('node:readline').createInterface({ input: process.stdin })
             .on('line', (body) => sender.sendable() && sender.send({ body, durable: true }));`;
    const imports = `const [net, rhea] = [require('node:net'), require('rhea')];`;
    const lines = [imports, snippetFor(addresses, 'rhea', 'rhea.connect', id), work];
    return { 'client.cjs': lines.join('\n'), 'run.sh': '"$NODE" client.cjs' };
  },
});

export const proton = (addresses: Addresses): Device => ({
  name: `Proton for Python (AMQP), ${addresses}`,
  roles: BOTH_ROLES,
  files(role, id) {
    const handler = `import proton.handlers, proton.reactor
class Handler(proton.handlers.MessagingHandler):
    def on_message(self, event):
        print(bytes(event.message.body).decode())
    def on_timer_task(self, event):
        if sender.credit > 0:
            sender.send(proton.Message(body="21.5", durable=True))
        container.schedule(0.1, self)
handler = Handler()`;
    const work =
      role === 'subscriber'
        ? `container.create_receiver(connection, "topic://down/#", name="down", options=proton.reactor.DurableSubscription())`
        : `sender = container.create_sender(connection, "topic://up/${id}")\ncontainer.schedule(0, handler)`;
    const connect = snippetFor(addresses, 'Qpid Proton for Python', 'Backoff', id);
    const before = addresses === 'two addresses' ? snippet(MOSQUITTO, 'sysctl', id) : '';
    return {
      'client.py': [handler, connect, work, 'container.run()'].join('\n'),
      // It sends messages of its own, so its input must not fill up.
      'run.sh': `${before}\n${pythonWithProton()} -u client.py &\ncat > /dev/null`,
    };
  },
});
