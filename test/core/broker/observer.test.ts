/** @module-tag slow */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ByteWriter } from '../../../src/base/index.ts';
import { Broker, encodeOp, opIdText, type ObservedQueue } from '../../../src/core/broker/index.ts';
import { op } from './random-ops.ts';

test('an observer knows the messages of every queue from its reports alone, and changes nothing', async () => {
  const seen = new Set<string>();
  const property = fc.property(fc.array(op, { minLength: 80, maxLength: 200 }), (ops) => {
    const [observed, plain] = [new Broker(), new Broker()];
    const known = new Set<string>();
    const key = ({ owner }: ObservedQueue, { number, message }): string =>
      `${owner.kind} ${owner.name} ${number} ${opIdText(message.opId)}`;
    observed.observeQueues({
      added: (queue, queued, origin) => {
        seen.add(origin?.how ?? 'added');
        known.add(key(queue, queued));
      },
      removed: (queue, queued) => {
        seen.add('removed');
        expect(known.delete(key(queue, queued))).toBe(true);
      },
      cleared: (queue, messages) => {
        seen.add('cleared');
        for (const queued of messages) expect(known.delete(key(queue, queued))).toBe(true);
      },
    });
    for (const [n, one] of ops.entries()) {
      const writer = new ByteWriter();
      encodeOp(writer, one);
      expect(observed.apply(writer.view(), n + 1)).toEqual(plain.apply(writer.view(), n + 1));
    }
    const queued = [...plain.backlogs()].flatMap((owner) =>
      Array.from(owner.messages.since(0), (one) => key({ owner }, one)),
    );
    expect([...known].sort()).toEqual(queued.sort());
    expect(observed.digest()).toBe(plain.digest());
  });
  await fc.assert(property, { numRuns: 200 });
  expect([...seen].sort()).toEqual(['added', 'cleared', 'deadLetter', 'removed']);
});
