/** The limits of cloud services. Source: docs/features/forwards.md. */
import { expect, test } from 'vitest';
import {
  CLOUD_LIMITS,
  remoteTopicFor,
  whyOverCloudLimits,
} from '../../../../src/features/forwards/core/index.ts';
import { RemoteSubscriptions } from '../../../../src/features/forwards/runtime/mqtt/subscriptions.ts';
import { forwardWith, targetAt } from '../../../support/samples/forward-options.ts';

test.each([
  ['devices/a/messages/events/machine={{level.2}}', 'devices/a/messages/events/machine=R%26D%3D100%25'],
  ['devices/a/messages/events/a=1&t={{rest.2}}', 'devices/a/messages/events/a=1&t=R%26D%3D100%25%2Fvalue'],
  ['devices/{{level.3}}/messages/events/{{level.2}}', 'devices/value/messages/events/R&D=100%'],
])('for Azure IoT Hub, the values of properties are encoded: %s', (topic, expected) => {
  expect(
    remoteTopicFor(forwardWith({ topic, mqtt: { dialect: 'azure-iot-hub' } }), 'plant/R&D=100%/value'),
  ).toBe(expected);
});

test('AWS does not count the name of a rule, and Event Grid has a lower limit for retained messages', () => {
  const { 'aws-iot': aws, 'azure-event-grid': grid } = CLOUD_LIMITS;
  expect(whyOverCloudLimits(aws, '$aws/rules/r/1/2/3/4/5/6/7/8', 1)).toBeNull();
  expect(whyOverCloudLimits(aws, '$aws/rules/r/1/2/3/4/5/6/7/8/9', 1)).toContain('7 slashes');
  expect(whyOverCloudLimits(grid, 'a', 70_000, false)).toBeNull();
  expect(whyOverCloudLimits(grid, 'a', 70_000, true)).toContain('64 KiB');
});

test('AWS gets eight filters at a time, and each must be granted', () => {
  const from = Array.from({ length: 10 }, (_, n) => `cmd/${n}`);
  const subscriptions = new RemoteSubscriptions(
    targetAt('mqtts://aws', { mqtt: { dialect: 'aws-iot' }, back: { from } }),
    5,
  );
  const filters = (): number | undefined =>
    subscriptions.packet(1)?.toString('latin1').match(/cmd\//g)?.length;
  expect([filters(), subscriptions.onSuback(Array<number>(8).fill(1)), filters()]).toEqual([8, null, 2]);
  expect(subscriptions.onSuback([1])?.why).toBe('aws refuses the subscription to cmd/9');
});
