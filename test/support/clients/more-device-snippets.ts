/** Makes programs of the manual's further client snippets. test/support/clients/device-snippets.ts has those that the benchmark uses too. */
import type { Device } from './client-waits.ts';
import { BOTH_ROLES, hostFor, mqttJs, snippet, withLine, type Addresses } from './device-snippets.ts';
import { ManualPage } from '../manual-page.ts';
import { installedByNpm } from '../../long/npm-program.ts';

const MAIN = new URL('../../../dist/cli/main.js', import.meta.url).pathname;

/** A port on the clients' machine that only this client uses. */
const portOf = (id: string): number => 2_000 + Number(id.replace(/\D/g, ''));

/** Returns the snippet, with the line for two addresses if necessary. */
function snippetFor(addresses: Addresses, heading: string, id: string): string {
  const floating = snippet(heading, '10.77.0.10', id);
  return addresses === 'two addresses' ? withLine(floating, snippet(heading, '10.77.0.3', id)) : floating;
}

export const oneMessage = (addresses: Addresses): Device => ({
  name: `mosquitto_pub for one message, ${addresses}`,
  roles: ['publisher'],
  files(_, id) {
    const start = `until timeout 2 mosquitto_pub -h 10.77.0.${addresses === 'two addresses' ? 2 : 10} `;
    return {
      'run.sh': `while sleep 0.5; do\n${snippet('mosquitto_sub and mosquitto_pub', start, id)}\ndone`,
    };
  },
});

export const browser: Device = {
  name: 'MQTT.js in Chromium, floating address',
  roles: BOTH_ROLES,
  files(role, id) {
    const connect = withLine(snippet('MQTT.js', 'mqtt.connect', id), snippet('MQTT.js', "'wss'", id));
    const work =
      role === 'subscriber'
        ? `client.subscribe('down/#', { qos: 1 }).on('message', (_, payload) => console.log(String(payload)));`
        : `setInterval(() => client.publish('up/${id}', '21.5', { qos: 1 }), 100);`;
    return {
      'page.js': `${connect}\n${work}`,
      'open.cjs': `(async () => {
        const args = ['--disable-gpu', '--no-proxy-server', '--ignore-certificate-errors'];
        const browser = await require('playwright-core').chromium.launch({ executablePath: process.argv[2], args });
        const page = await browser.newPage();
        page.on('console', (message) => console.log(message.text())).on('pageerror', console.error);
        for (const path of [process.env.NODE_PATH + '/mqtt/dist/mqtt.min.js', 'page.js']) await page.addScriptTag({ path });
      })();`,
      'run.sh': 'TMPDIR=$PWD "$NODE" open.cjs "$(command -v chromium)"',
    };
  },
};

export const pahoC = (addresses: Addresses): Device => ({
  name: `Paho for C, ${addresses}`,
  roles: BOTH_ROLES,
  files: (role, id) => ({
    'client.c': `#include <MQTTAsync.h>
      #include <stdio.h>
      #include <unistd.h>
      static MQTTAsync client;
      static _Atomic int isDue = 1;
      static void onFailure(void* context, MQTTAsync_failureData* data) { isDue = 1; }
      static void connectionLost(void* context, char* cause) { isDue = 1; }
      static void connected(void* context, char* cause) {
        ${role === 'subscriber' ? 'MQTTAsync_subscribe(client, "down/#", 1, NULL);' : ''}
      }
      static int arrived(void* context, char* topic, int length, MQTTAsync_message* message) {
        printf("%.*s\\n", message->payloadlen, (char*)message->payload);
        return 1;
      }
      int main(void) {
        MQTTAsync_create(&client, "tcp://localhost", "${id}", MQTTCLIENT_PERSISTENCE_NONE, NULL);
        MQTTAsync_setCallbacks(client, NULL, connectionLost, arrived, NULL);
        MQTTAsync_setConnected(client, NULL, connected);
        for (;; usleep(100000)) {
          ${role === 'publisher' ? `MQTTAsync_send(client, "up/${id}", 4, "21.5", 1, 0, NULL);` : ''}
          if (!isDue) continue;
          isDue = 0;
          sleep(1);
          ${snippetFor(addresses, 'Paho for C', id)}
        }
      }`,
    'run.sh': 'gcc -o client client.c -lpaho-mqtt3a && ./client',
  }),
});

/** The bridge carries only one direction, so that the subscriber's connection is idle. */
export const bridge = (addresses: Addresses): Device => ({
  name: `Mosquitto as a bridge, ${addresses}`,
  roles: BOTH_ROLES,
  files(role, id) {
    const [topic, client] =
      role === 'subscriber'
        ? ['down/# in', "mosquitto_sub -t 'down/#'"]
        : ['up/# out', `mosquitto_pub -t up/${id} -l`];
    const lines = snippetFor(addresses, 'Mosquitto as a bridge', id).replace('# both', topic);
    return {
      'mosquitto.conf': `user root\nlistener ${portOf(id)} 127.0.0.1\nallow_anonymous true\n${lines}`,
      'run.sh': `mosquitto -c mosquitto.conf &
        until ${client} -h 127.0.0.1 -p ${portOf(id)} -q 1; do sleep 1; done`,
    };
  },
});

export const nodeRed = (addresses: Addresses): Device => ({
  name: `Node-RED, ${addresses}`,
  roles: BOTH_ROLES,
  files(role, id) {
    const [, install = ''] = new ManualPage('features/recipes.md').code(
      'Node-RED that moves with the pair',
      1,
    );
    const settings = hostFor(addresses, snippet('Node-RED', '"broker"', id));
    const [first, second] =
      role === 'subscriber'
        ? [
            { type: 'mqtt in', broker: 'pair', topic: 'down/#', qos: '1', datatype: 'utf8' },
            { type: 'debug', active: true, console: true, complete: 'payload' },
          ]
        : [
            { type: 'inject', repeat: '0.1', payloadType: 'date' },
            { type: 'mqtt out', broker: 'pair', topic: `up/${id}`, qos: '1' },
          ];
    const flow = [
      { id: 'tab', type: 'tab' },
      { id: 'pair', type: 'mqtt-broker', ...(JSON.parse(`{${settings}}`) as object) },
      { id: 'first', z: 'tab', x: 0, y: 0, wires: [['second']], ...first },
      { id: 'second', z: 'tab', x: 0, y: 0, wires: [], ...second },
    ];
    return {
      'settings.js': `module.exports = { ${snippet('Node-RED', 'mqttReconnectTime', id)} httpAdminRoot: false, httpNodeRoot: false };`,
      'flows.json': JSON.stringify(flow),
      'run.sh': `"$NODE" ${installedByNpm(install)}/bin/node-red --no-telemetry --userDir . --settings "$PWD/settings.js" flows.json`,
    };
  },
});

export const collectd: Device = {
  name: 'collectd, floating address',
  roles: ['publisher'],
  files: (_, id) => ({
    'collectd.conf': [
      ...['Hostname "device"', 'BaseDir "."', 'Interval 0.2', 'LoadPlugin load'],
      snippet('collectd', 'LoadPlugin', id).replace('</Publish>', `Prefix "up/${id}"\n</Publish>`),
    ].join('\n'),
    'run.sh': 'collectd -f -C collectd.conf',
  }),
};

export const ownCommands: Device = {
  name: 'lockstep sub and pub, two addresses',
  roles: BOTH_ROLES,
  files: (role, id) => ({
    'run.sh': `"$NODE" ${MAIN} ${role === 'subscriber' ? "sub 'down/#'" : `pub up/${id}`} --servers 10.77.0.2,10.77.0.3`,
  }),
};

const BALANCERS = {
  HAProxy: { head: '', command: 'haproxy -f balancer.conf' },
  nginx: {
    head: 'load_module /usr/lib/nginx/modules/ngx_stream_module.so; daemon off; pid nginx.pid; events {}',
    command: 'nginx -e stderr -p "$PWD" -c balancer.conf',
  },
};

/** Without the PROXY protocol, because other clients use the same listener. */
export const balanced = (name: keyof typeof BALANCERS): Device => ({
  name: `MQTT.js behind ${name}, two addresses`,
  roles: BOTH_ROLES,
  files(role, id) {
    const client = mqttJs('floating address', (text) =>
      text.replace("'10.77.0.10', port: 1883", `'127.0.0.1', port: ${portOf(id)}`),
    ).files(role, id);
    const lines = new ManualPage('clients/listeners.md')
      .blocks(name)
      .join('\n')
      .replace(/(?<=bind |listen ):?1883/, `127.0.0.1:${portOf(id)}`)
      .replace(/send-proxy-v2|proxy_protocol on;/, '');
    const { head, command } = BALANCERS[name];
    return { ...client, 'balancer.conf': `${head}\n${lines}`, 'run.sh': `${command} &\n${client['run.sh']}` };
  },
});
