/** A timeout names the step that it has interrupted. */
import { expect, test, vi } from 'vitest';
import { connectToDestination } from '../../../../src/features/forwards/io/connect.ts';
import { connectionFailure } from '../../../../src/features/forwards/io/failures.ts';

vi.mock('../../../../src/io/side-process/index.ts', async (original) => ({
  ...(await original()),
  lookup: () => new Promise(() => undefined),
}));

const reasonFor = (host: string, port: number): Promise<unknown> =>
  connectToDestination({ host, port }, { tls: {}, timeoutMs: 1_000 }).catch(
    (error) => connectionFailure('office', error).why,
  );

test('a silent name server is not blamed on the other system', async () => {
  expect(await reasonFor('office.test', 1)).toBe(
    "the name of office can't be resolved, because no name server answers",
  );
});
