/**
 * Checks what a server logs about the entries that it cuts: it calls them never acknowledged only if none was
 * committed, and reports a loss only if one was, or after a force or a bad tail. Rule Tail.
 */
import type { Checker } from './checker.ts';

export function truthfulTails(): Checker {
  /** The last entry that was committed, by its epoch. */
  const committed = new Map<number, number>();
  return {
    guarantee: 'a cut tail is reported as a loss exactly if it was acknowledged',
    onCommit: (_, { epoch, seq }) => {
      committed.set(epoch, Math.max(seq, committed.get(epoch) ?? 0));
      return null;
    },
    onLog: ({ code, text }) => {
      const [, epoch, first] = (code === 'LS_TAIL_CUT' ? /(\d+)-(\d+)-\d+\.seg/.exec(text) : null) ?? [];
      if (first === undefined) return null;
      const wasCommitted = (committed.get(Number(epoch)) ?? 0) >= Number(first);
      const isReported = text.includes('lockstep salvage');
      if (wasCommitted) return isReported ? null : `a silent loss: ${text}`;
      return isReported && !/was forced|cut a bad end/.test(text) ? `a false alert: ${text}` : null;
    },
  };
}
