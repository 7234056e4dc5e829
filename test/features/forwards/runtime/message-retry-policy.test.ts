/** What the status of a forward shows of a refusal. The tests of the links cover the rest of the policy. */
import { expect, test } from 'vitest';
import { MessageRetryPolicy } from '../../../../src/features/forwards/runtime/message-retry-policy.ts';

test.for([
  [true, 'not a number: "… …"'],
  [false, 'not a number: "Müller 4711"'],
] as const)('if bodies are hidden is %s, the reason is %s', ([isHidden, shown]) => {
  const policy = new MessageRetryPolicy({
    name: 'a',
    queue: {},
    now: () => 0,
    mayOvertake: true,
    hidesBodies: () => isHidden,
  });
  const message = { payload: Buffer.from('{"salary":"Müller 4711"}') };
  policy.onFailed({ number: 0, message }, { kind: 'message', why: 'not a number: "Müller 4711"', todo: '' });
  expect(policy.lastFailure?.why).toBe(shown);
});
