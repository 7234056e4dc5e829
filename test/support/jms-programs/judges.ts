/** The brokers that judge a pair, ActiveMQ and the last release, and the first difference from each that its list does not explain. */
import { DIFFERENCES, type Fields } from './differences.ts';
import type { Observation } from './driver.ts';
import type { Step } from './program.ts';
import { RELEASE_DIFFERENCES, type Divergence } from './release-differences.ts';

type Judge = Readonly<{
  name: string;
  /** Returns true if this field of an observation may differ. */
  allows: (field: string, divergence: Divergence) => boolean;
  /** Returns the name of a listed difference, after which the rest is not compared. */
  listed: (divergence: Divergence, isOursEarlier: boolean) => string | undefined;
}>;

/** `step`: the program shows it by then. */
export type Verdict = Readonly<
  { type: 'same' } | { type: 'listed'; name: string } | { type: 'different'; step: number; text: string }
>;

export const ACTIVE_MQ: Judge = {
  name: 'ActiveMQ',
  allows: (field, { steps, earlier, theirs: activeMq, ours: lockstep }) => {
    const isRest = steps.at(-1)?.options['rest'] === true;
    return DIFFERENCES.some(
      ({ explains, stompHeaders }) =>
        stompHeaders?.includes(field) || explains?.({ field, activeMq, lockstep, earlier, isRest }),
    );
  },
  listed: ({ steps, earlier, theirs, ours }, isOursEarlier) => {
    // A message that has returned with a higher count reaches the client's limit sooner.
    const isAttemptMade = ['consumer', 'message', 'JMSXDeliveryCount'].every(
      (field) => theirs[field] === earlier.at(-1)?.[field],
    );
    if (isAttemptMade && Number(theirs['JMSXDeliveryCount']) > 1) return 'ActiveMQ has a further attempt';
    // With `nonBlockingRedelivery`, a further message comes before the retry of another.
    const passesRetry =
      theirs['message'] !== ours['message'] &&
      ours['JMSXDeliveryCount'] === '1' &&
      Number(theirs['JMSXDeliveryCount']) > 1;
    const isExtra = 'message' in ours && (isOursEarlier || passesRetry);
    return isExtra && DIFFERENCES.some(({ stalls }) => stalls?.(steps)) ? 'ActiveMQ stalls' : undefined;
  },
};

export const RELEASE: Judge = {
  name: 'last release',
  allows: (field) => RELEASE_DIFFERENCES.some(({ fields }) => fields?.includes(field)),
  listed: (divergence) => RELEASE_DIFFERENCES.find(({ explains }) => explains?.(divergence))?.name,
};

const ALWAYS_SHOWN = [
  'message',
  'exception',
  'text',
  'exceptionListener',
  'hangs',
  'missing',
  'interrupted',
  'sent',
  'call',
  'branch',
  'failed',
];

/** `keys`: the fields that matter. */
const observationText = (one: Observation | undefined, keys: readonly string[]): string =>
  one === undefined
    ? 'nothing'
    : `at step ${one.step} ${JSON.stringify(one.fields, [...keys, ...ALWAYS_SHOWN])}`;

/** `program`: empty for a STOMP conversation, which observes its own steps. */
export function verdictOf(
  judge: Judge,
  program: readonly Step[],
  theirs: readonly Observation[],
  ours: readonly Observation[],
): Verdict {
  const earlier: Fields[] = [];
  for (let n = 0; n < Math.max(theirs.length, ours.length); n += 1) {
    const [a, b] = [theirs[n], ours[n]];
    const step = Math.min(a?.step ?? Infinity, b?.step ?? Infinity);
    const divergence = {
      steps: program.slice(0, step + 1),
      earlier,
      theirs: a?.fields ?? {},
      ours: b?.fields ?? {},
    };
    const isOnCourse = a?.step === b?.step && a?.fields['message'] === b?.fields['message'];
    const fields = !isOnCourse
      ? ['JMSXDeliveryCount']
      : Object.keys({ ...divergence.theirs, ...divergence.ours }).filter(
          (field) =>
            // Each broker has its own words for an exception.
            field !== 'text' && a?.fields[field] !== b?.fields[field] && !judge.allows(field, divergence),
        );
    if (fields.length > 0) {
      const name = judge.listed(divergence, step < (a?.step ?? Infinity));
      if (name !== undefined) return { type: 'listed', name };
      const lines = [
        `another ${isOnCourse ? fields.join(', ') : 'course'}`,
        `${judge.name}: ${observationText(a, fields)}`,
        `Lockstep: ${observationText(b, fields)}`,
      ];
      return { type: 'different', step, text: lines.join('\n  ') };
    }
    earlier.push(divergence.ours);
  }
  return { type: 'same' };
}
