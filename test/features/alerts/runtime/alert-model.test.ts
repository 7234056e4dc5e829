/**
 * Every lasting cause reaches its recipients, and so does its end. Source: docs/operate/alerts.md.
 *
 * @module-tag slow
 */
import { afterEach, expect, test, vi } from 'vitest';
import { errorText } from '../../../../src/base/index.ts';
import { AlertPolicy } from '../../../../src/features/alerts/core/index.ts';
import { SubjectState } from '../../../../src/features/alerts/core/subject-state.ts';
import { AlertQueue } from '../../../../src/features/alerts/runtime/alert-queue.ts';
import { MailRateLimiter } from '../../../../src/features/alerts/runtime/mail-rate-limiter.ts';
import { Outbox } from '../../../../src/features/alerts/runtime/outbox.ts';
import { forms } from '../../../support/forms.ts';
import { runAlertModel } from './alert-model.ts';

afterEach(() => vi.restoreAllMocks());

/** Returns the first failure with its seed; null if there is none. */
async function firstFailure(seeds: number, counts: Record<string, number> = {}): Promise<string | null> {
  for (let seed = 1; seed <= seeds; seed += 1) {
    const result = await runAlertModel(seed).catch(errorText);
    if (typeof result === 'string') return `seed ${seed}: ${result}`;
    for (const [what, count] of Object.entries(result)) counts[what] = (counts[what] ?? 0) + count;
  }
  return null;
}

for (const { count: seeds, tags } of forms(20, 1_500))
  test(
    `${seeds} seeds lose no cause and no end, and keep the limit`,
    { tags, timeout: seeds * 10_000 },
    async () => {
      const counts: Record<string, number> = {};
      expect(await firstFailure(seeds, counts)).toBeNull();
      for (const what of ['lasting', 'combined', 'single', 'kill', 'mail'])
        expect(counts[what]).toBeGreaterThan(seeds);
    },
  );

/** Replaces a method with one that gets the original as its first argument. */
function plant<T extends object>(
  prototype: T,
  name: keyof T & string,
  bug: (this: T, ...args: never[]) => unknown,
) {
  const original = prototype[name] as (...args: unknown[]) => unknown;
  vi.spyOn(prototype, name as never).mockImplementation(function (this: T, ...args: unknown[]) {
    return Reflect.apply(bug, this, [original.bind(this), ...args]);
  } as never);
}

const BUGS: Readonly<Record<string, () => void>> = {
  'only the first cause of a subject counts': () =>
    plant(SubjectState.prototype, 'onMatch', function (onMatch, event, isRepeat) {
      if (this.condition === null) onMatch(event, isRepeat);
    }),
  'a shared alert has only its first subject': () =>
    plant(AlertPolicy.prototype, 'takeDue', (takeDue, now) => takeDue(now).slice(0, 1)),
  'a new active server forgets the problems that it does not find': () =>
    plant(SubjectState.prototype, 'onMissing', (onMissing) => onMissing(null)),
  'pending alerts are not stored': () => {
    const { get } = Object.getOwnPropertyDescriptor(AlertQueue.prototype, 'record');
    vi.spyOn(AlertQueue.prototype, 'record', 'get').mockImplementation(function (this: AlertQueue) {
      return { ...get.call(this), owed: [] };
    });
  },
  'alerts are dropped at the limit': () =>
    plant(Outbox.prototype, 'add', function (add, alert) {
      if (this.status?.why.includes('perHourMax') !== true) add(alert);
    }),
  'the limit does not count what was accepted': () =>
    plant(MailRateLimiter.prototype, 'take', (take, ...args) => {
      const permit = take(...args);
      return permit && { ...permit, settle: () => permit.settle(false) };
    }),
};

test.each(Object.keys(BUGS))('the model finds a planted bug: %s', async (name) => {
  BUGS[name]?.();
  expect(await firstFailure(40)).toMatch(/has not heard|takes for the causes|too many e-mails/);
});
