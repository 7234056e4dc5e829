/** Sessions are listed in the order in which they started. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Committer, open, openLocally } from '../../support/memory/broker-harness.ts';

test('a walk goes on behind any place, whatever sessions end and begin meanwhile', async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat(9), { maxLength: 60 }), fc.nat(40), (ended, from) => {
      const committer = new Committer();
      const { broker } = committer;
      const ids = (): string[] => [...broker.sessions()].map(({ clientId }) => clientId);
      for (let n = 0; n < 40; n += 1) committer.commit(open(`c${n}`));
      for (const n of ended) committer.commit(openLocally(`c${n * 4}`));
      for (const n of ended.slice(0, 5)) committer.commit(open(`c${n * 4}`));
      const behind = [...broker.sessionsAfter({ seq: from, index: 0 })];
      expect(behind.map(({ clientId }) => clientId)).toEqual(
        ids().filter((id) => (broker.sessionOf(id)?.opId?.seq ?? 0) > from),
      );
    }),
  );
});

test('many that end during a walk leave the rest of it as it is', () => {
  const committer = new Committer();
  const { broker } = committer;
  for (let n = 0; n < 4_000; n += 1) committer.commit(open(`c${n}`));
  const walk = broker.sessionsAfter({ seq: 0, index: 0 })[Symbol.iterator]();
  for (let n = 0; n < 100; n += 1) walk.next();
  for (let n = 0; n < 3_000; n += 1) committer.commit(openLocally(`c${n}`));
  const next: unknown = walk.next().value;
  expect(next).toMatchObject({ clientId: 'c3000' });
});
