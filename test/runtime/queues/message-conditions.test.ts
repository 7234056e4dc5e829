/** The work of a search for one message. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { AmqpMessage } from '../../../src/core/amqp/index.ts';
import { Broker } from '../../../src/core/broker/index.ts';
import { MessageMatcher } from '../../../src/runtime/queues/messages/message-conditions.ts';
import { amqpContent, messageOf } from '../../core/translation/samples.ts';

test('a search for a text anywhere does not translate the properties of a message for MQTT', () => {
  const content = amqpContent({ application_properties: { kind: 'Valve' }, body: 'Pump' });
  const decode = vi.spyOn(AmqpMessage.prototype, 'applicationProperties');
  onTestFinished(() => decode.mockRestore());
  const matches = (anywhere: string): boolean =>
    new MessageMatcher(new Broker().headers, { anywhere }, false).matches({ message: messageOf(content) });
  // Once for the headers that are absent, and once for their values.
  expect([matches('pipe'), decode.mock.calls.length]).toEqual([false, 2]);
  expect(['pump', 'valve'].map(matches)).toEqual([true, true]);
});
