/** The triggers of two servers, in virtual time. */
import { subjectOf, type EventPayload, type PairEvent } from '../../../../src/core/events/index.ts';
import type { Mutes } from '../../../../src/features/alerts/core/index.ts';
import type { MailOptions, Trigger } from '../../../../src/features/alerts/options.ts';
import type { SendResult, AlertMessage } from '../../../../src/features/alerts/ports.ts';
import { AlertCoordinator } from '../../../../src/features/alerts/runtime/index.ts';
import { SimClock } from '../../../../src/verify/simulator/time/sim-clock.ts';

export const MINUTE = 60_000;
export const SENT: SendResult = { kind: 'sent' };

export const unprotected: Trigger = {
  on: 'verdict',
  when: { word: { anyOf: ['AT RISK', 'ALONE', 'DOWN'] } },
  for: 0,
  atMostEvery: 10 * MINUTE,
  whenOver: true,
  email: { to: ['ops@example.org'], subject: '{{pair}}: {{word}}', text: '{{phase}}{{summary}}' },
  script: [],
  webhook: { url: '', caFile: '', body: 'event', text: '' },
  message: { topic: '', payload: '' },
};

export const MAIL: MailOptions = {
  host: 'mail',
  port: 25,
  tls: 'none',
  user: '',
  passwordFile: '',
  caFile: '',
  from: 'lockstep@example.org',
  perHourMax: 30,
};

type Mail = Extract<AlertMessage, { way: 'email' }>;

/**
 * The triggers of two servers with a common replicated state, and a mail server that answers as the test
 * says.
 */
export function pairOfDesks(trigger: Trigger = unprotected, perHourMax = 30) {
  const clock = new SimClock();
  const kept = new Map<string, string>();
  const mails: Mail[] = [];
  const failures: EventPayload[] = [];
  let answer: SendResult | Promise<SendResult> = SENT;
  let mutes: Mutes = {};
  const desks: AlertCoordinator[] = [];
  const desk = (server: PairEvent['server']) => {
    const present = new Map<string, PairEvent>();
    const made = new AlertCoordinator({
      pair: 'plant-a',
      server,
      triggers: { unprotected: trigger },
      mail: { ...MAIL, perHourMax },
      clock,
      notifier: {
        send: async (outgoing) => {
          if (outgoing.way === 'email') mails.push(outgoing);
          return answer;
        },
      },
      records: {
        read: (name) => kept.get(name) ?? null,
        write: (name, text, done) =>
          void clock.after(2, () => {
            kept.set(name, text);
            done();
          }),
      },
      publish: () => Promise.resolve(SENT),
      publishViaPeer: () => Promise.resolve(SENT),
      activeEvents: () => [...present.values()],
      emit: (event) => void failures.push(event),
      mutes: () => Object.fromEntries(Object.entries(mutes).filter(([, { until }]) => until > clock.wall())),
    });
    desks.push(made);
    const sees = async (happening: EventPayload, ms = 1_000): Promise<void> => {
      const event: PairEvent = { at: clock.wall(), server, ...happening };
      present.set(subjectOf(event), event);
      made.onEvent(event);
      await clock.run(ms);
    };
    const becomes = async (word: string, ms = 1_000, why = 'a reason'): Promise<void> => {
      const fields = { word, former: 'PROTECTED', means: 'It serves.', why, todo: 'Wait.' };
      await sees({ type: 'verdict', fields }, ms);
    };
    /** The word stays the same, but its reason changes. */
    const explains = (why: string): void => {
      for (const [subject, event] of present)
        if (event.type === 'verdict') present.set(subject, { ...event, fields: { ...event.fields, why } });
    };
    return { desk: made, becomes, explains, sees };
  };
  return {
    clock,
    primary: desk('primary'),
    secondary: desk('secondary'),
    failures,
    /** Mutes a trigger as an operator would; null to end this. Both servers know it. */
    mute: (forMs: number | null): void => {
      const mute = { until: clock.wall() + (forMs ?? 0), by: 'ann', why: 'the share is serviced' };
      mutes = forMs === null ? {} : { unprotected: mute };
      for (const one of desks) one.mutesChanged();
    },
    answers: (now: typeof answer) => void (answer = now),
    /** Returns the messages sent since the last call. */
    sent: () => mails.splice(0),
    subjects: () => mails.splice(0).map(({ subject }) => subject),
  };
}
