/** Polls the standby: how much space it has for forwards, and whether it could take them over. */
import type { Cancel, Clock } from '../../base/index.ts';
import type { PeerQuestions } from '../../ports/index.ts';
import type { ForwardDesk, StandbyReport } from '../../runtime/forwards/index.ts';
import type { PairDriver } from '../../runtime/pair/index.ts';

const SUBJECT = 'forwards';
/** Interval between requests: normally, and while the queues are longer than `LONG_BYTES`. */
const [ASK_MS, ASK_MS_MIN] = [10_000, 1_000] as const;
const LONG_BYTES = 1024 * 1024;

export type StandbyForwardsParts = Readonly<{
  pair: Pick<PairDriver, 'state'>;
  questions: Pick<PeerQuestions, 'answer' | 'ask'>;
  forwards: Pick<ForwardDesk, 'list' | 'report' | 'hear'>;
  clock: Clock;
}>;

/** Must be called before the pair starts. Returns the function that ends it. */
export function askStandby({ pair, questions, forwards, clock }: StandbyForwardsParts): Cancel {
  // A server that is catching up does not delay publishers, so its disk is no reason to drop messages.
  questions.answer(SUBJECT, () => Promise.resolve(pair.state === 'PASSIVE' ? forwards.report() : null));
  let askedAt = -Infinity;
  let isOver = false;
  const ask = async (): Promise<void> => {
    const sights = pair.state === 'ACTIVE' ? forwards.list() : [];
    if (sights.length === 0) return forwards.hear(null);
    if (clock.now() - askedAt < ASK_MS && sights.every(({ waitingBytes }) => waitingBytes < LONG_BYTES))
      return;
    askedAt = clock.now();
    const answer = await questions.ask(SUBJECT, {});
    // From `report` of the other server.
    if (answer.kind === 'answered') forwards.hear(answer.value as StandbyReport | null);
  };
  const later = (): Cancel =>
    clock.after(ASK_MS_MIN, () => {
      void ask().then(() => {
        if (!isOver) timer = later();
      });
    });
  let timer = later();
  return () => {
    isOver = true;
    timer();
  };
}
