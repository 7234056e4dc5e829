/**
 * The manual shows no client that would wait long after a power cut. This is the short form of
 * test/long/devices.test.ts, which runs them. Source: docs/clients/devices.md.
 */
import { expect, test } from 'vitest';
import { ManualPage } from '../support/manual-page.ts';
import { examples, durableSubscribers } from '../support/clients/manual-clients.ts';

/** A snippet that contains `start` must contain each setting that its client has. */
const SETTINGS = [
  { start: 'mqtt.connect', has: ['keepalive: 5,', 'connectTimeout: 2000,', 'reconnectPeriod: 1000,'] },
  { start: 'mqtt.Client', has: ['connect_timeout = 2 '] },
  { start: 'connect_async', has: ['keepalive=5)', 'min_delay=1, max_delay=1)'] },
  { start: 'itertools.cycle', has: ['keepalive=5)', 'timeout=2)', 'sleep(1)'] },
  { start: 'MQTTAsync_connect', has: ['keepAliveInterval = 5;', 'connectTimeout = 2;'] },
  { start: 'mosquitto_sub', has: ['mosquitto_sub -h 10.77.0.10 -k 5 ', 'mosquitto_pub -h 10.77.0.10 -k 5 '] },
  { start: 'until ', has: ['timeout 2 ', 'sleep 1;'] },
  { start: 'connection plant', has: ['keepalive_interval 5\n', 'restart_timeout 1 2\n'] },
  { start: 'mqttReconnectTime', has: ['mqttReconnectTime: 1000,'] },
  { start: '"broker"', has: ['"keepalive": "5"'] },
];

test.for(SETTINGS)('the snippets with $start have the settings for a short wait', ({ start, has }) => {
  const snippets = new ManualPage('clients/devices.md').blocks().filter((block) => block.includes(start));
  expect(snippets).not.toEqual([]);
  for (const snippet of snippets) for (const setting of has) expect(snippet).toContain(setting);
});

test('each mosquitto_sub that stays connected has the floating address and a short keep-alive', () => {
  const all = durableSubscribers();
  expect(all).not.toEqual([]);
  expect(all.filter(({ line }) => !/ -h 10\.77\.0\.10 /.test(line) || !/ -k 5\b/.test(line))).toEqual([]);
});

test('Telegraf has a short keep-alive and connect timeout', () => {
  const lines = examples(/keep_alive|connection_timeout/).map(({ line }) => line);
  expect(lines).toEqual(['keep_alive = 5', 'connection_timeout = "2s"']);
});

test('other clients that stay connected are set up only in docs/clients/devices.md', () => {
  const clients =
    /mqtt\.connect|mqtt\.Client|MQTTAsync|mosquitto_pub.* -l\b|^ *connection \w+$|LoadPlugin mqtt/;
  expect(examples(clients)).toEqual([]);
});
