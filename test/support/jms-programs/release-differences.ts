/**
 * How this checkout differs from the last release for generated programs and conversations. Any other difference fails their test.
 * test/scripts/release-differences.test.ts checks that the changelog and the upgrade checklist have each row. Empty the list after a release.
 */
import type { Fields } from './differences.ts';
import type { Step } from './program.ts';

/** The first difference of a run. `steps`, `earlier`: what the program has done and observed until then. */
export type Divergence = Readonly<{
  steps: readonly Step[];
  earlier: readonly Fields[];
  theirs: Fields;
  ours: Fields;
}>;

export type ReleaseDifference = Readonly<{
  name: string;
  /** A part of its line in CHANGELOG.md. */
  changelog: string;
  /** A part of its row in docs/operate/upgrade.md. */
  checklist: string;
  /** The fields or headers that may differ in any message. */
  fields?: readonly string[];
  /** The program may then take another course, so only ActiveMQ judges the rest. */
  explains?: (divergence: Divergence) => boolean;
}>;

/** Returns true if other messages arrive, and `relates` holds for two of the durable STOMP subscribers so far. */
const afterSubscribers =
  (relates: (one: Fields, other: Fields) => boolean) =>
  ({ earlier, theirs, ours }: Divergence): boolean => {
    const subscribers = earlier.filter((one) => 'subscribesAs' in one);
    return (
      ['message', 'n', 'sent', 'redelivered'].some((field) => theirs[field] !== ours[field]) &&
      subscribers.some((one) => subscribers.some((other) => relates(one, other)))
    );
  };

export const RELEASE_DIFFERENCES: readonly ReleaseDifference[] = [
  {
    name: 'a browser no longer freezes a queue',
    changelog: 'A browser could freeze a queue with `directDelivery`',
    checklist: 'you turned off `directDelivery` because programs browse',
    explains: ({ steps, theirs }) => 'missing' in theirs && steps.some(({ verb }) => verb === 'monitor'),
  },
  {
    name: 'a message without a timestamp can be sent back',
    changelog: 'still vanished if a Java program sent it back to its queue',
    checklist: 'a Java program sends messages with `_AMQ_DUPL_ID` back to their queue',
    explains: ({ steps, earlier }) =>
      earlier.some(
        ({ origin, passesOn }) =>
          origin === 'unchanged' &&
          steps.some(({ name, options }) => name === passesOn && options['noTimestamp'] === true),
      ),
  },
  {
    name: "a relay's own duplicate ID counts",
    changelog: 'An ID that a program set on a received message did not remove duplicates',
    checklist: 'a program sets `_AMQ_DUPL_ID` on messages that it has received',
    explains: ({ earlier }) =>
      earlier.some(
        ({ origin, duplicateId }) =>
          origin === 'changed' &&
          earlier.some((one) => one['duplicateId'] === duplicateId && one['isRepeat'] === 'true'),
      ),
  },
  {
    name: 'a STOMP message has its mark',
    changelog: 'the new header `lockstep-received`',
    checklist: 'the new header `lockstep-received`',
    fields: ['lockstep-received'],
  },
  {
    name: 'x-queue-name joins only that name',
    changelog: 'A durable subscription with `x-queue-name` joined another one with the same `id`',
    checklist: 'have the same `id`, but differ in `x-queue-name`',
    explains: afterSubscribers(
      (one, other) =>
        one['subscription'] === other['subscription'] && one['subscribesAs'] !== other['subscribesAs'],
    ),
  },
  {
    name: 'x-queue-name counts beside a client-id',
    changelog: 'With a `client-id`, `x-queue-name` was ignored',
    checklist: 'with a `client-id` uses one `x-queue-name` under several `id`s',
    explains: afterSubscribers(
      (one, other) =>
        one['hasClientId'] === 'true' &&
        one['subscription'] !== other['subscription'] &&
        one['subscribesAs'] === other['subscribesAs'],
    ),
  },
  {
    name: 'a STOMP heart-beat follows a silence',
    changelog: 'a heart-beat only after a silence of 0.9 of the agreed interval',
    checklist: 'a STOMP client gives up after one interval without a heart-beat',
    explains: ({ theirs, ours }) =>
      theirs['heartBeats'] === 'early' && ours['heartBeats'] === 'after a silence',
  },
];
