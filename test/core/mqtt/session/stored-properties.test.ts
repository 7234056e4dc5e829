/** `mqtt.untypedPayload`. Source: docs/clients/amqp.md, "From MQTT to AMQP". */
import { expect, test } from 'vitest';
import { decodeMessageProperties } from '../../../../src/core/broker/index.ts';
import { storedProperties } from '../../../../src/core/mqtt/session/stored-properties.ts';

test.each([
  { untypedPayload: 'text', level: 4, payload: Buffer.from('größe'), isText: true },
  { untypedPayload: 'text', level: 4, payload: Buffer.of(0xff, 0), isText: false },
  { untypedPayload: 'text', level: 5, payload: Buffer.from('a'), isText: false },
  { untypedPayload: 'bytes', level: 4, payload: Buffer.from('a'), isText: false },
])(
  'with $untypedPayload and level $level, $payload is text: $isText',
  ({ level, payload, isText, ...limits }) => {
    const stored = storedProperties({ payload, properties: new Uint8Array() }, level, limits, undefined);
    expect(decodeMessageProperties(stored, { count: 1, bytes: 100 }).isText).toBe(isText);
  },
);
