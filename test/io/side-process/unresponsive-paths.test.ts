/** When places are reported as not responding. */
import { expect, test } from 'vitest';
import { UnresponsivePaths } from '../../../src/io/side-process/index.ts';

const NEVER = new Promise<never>(() => undefined);

function rig() {
  const told: string[] = [];
  const silences = new UnresponsivePaths(5, 5);
  silences.setListener(
    ({ what }, isStopped) => void told.push(`${what} ${isStopped ? 'responds' : 'is silent'}`),
  );
  return { silences, told };
}

test('a place is silent if it answers no small question either, and until the call is answered', async () => {
  const { silences, told } = rig();
  let settle = (): void => undefined;
  const call = new Promise<void>((done) => (settle = done));
  silences.watch('/share/in/.lockstep/taken', call, () => NEVER);
  await expect.poll(() => told).toEqual(['/share/in is silent']);
  expect(silences.all()).toEqual([{ what: '/share/in', since: expect.any(Number) }]);
  const next = silences.recovered('/share/in/.lockstep/taken');
  settle();
  await next;
  expect(silences.all()).toEqual([]);
  expect(told).toEqual(['/share/in is silent', '/share/in responds']);
});

test('a long call to a place that responds is no silence', async () => {
  const { silences, told } = rig();
  let asked = 0;
  silences.watch('/disk/large', NEVER, () => Promise.reject(new Error(`refused ${(asked += 1)} times`)));
  await expect.poll(() => asked).toBeGreaterThan(3);
  expect(told).toEqual([]);
});
