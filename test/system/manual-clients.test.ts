/** The manual shows no client that would wait long after a power cut. test/long/devices.test.ts runs them. Source: docs/DEVICES.md. */
import { expect, test } from 'vitest';
import { examples, lastingSubscribers } from './manual-clients.ts';

test('each mosquitto_sub that stays connected has the floating address and a short keep-alive', () => {
  const all = lastingSubscribers();
  expect(all).not.toEqual([]);
  expect(all.filter(({ line }) => !/ -h 10\.77\.0\.10 /.test(line) || !/ -k 5\b/.test(line))).toEqual([]);
});

test('other clients that stay connected are set up only in DEVICES.md', () => {
  const clients = /mqtt\.connect|mqtt\.Client|MQTTAsync|mosquitto_pub.* -l\b|^ *connection \w+$|LoadPlugin mqtt/;
  expect(examples(clients)).toEqual([]);
});
