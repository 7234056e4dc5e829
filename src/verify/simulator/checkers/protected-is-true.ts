/** Checks the verdict PROTECTED: messages are being acknowledged, and either server can continue alone with all of them. */
import { verdictDelayMs } from '../../../core/pair/index.ts';
import type { Checker, CheckerView } from './checker.ts';

/** Covers the longest `peerTimeout`, a dead machine's lease, and a claim on a very slow disk. */
const SERVICE_MS = 60_000;

export function protectedIsTrue({ pair }: CheckerView): Checker {
  return {
    guarantee: 'a PROTECTED pair acknowledges messages and survives the loss of either server',
    onLastingSample: ({ killed, stalledMs, isProtected }) => {
      if (killed !== null && killed.agoMs > SERVICE_MS)
        return `${SERVICE_MS} ms after the ${killed.server} was killed, the pair is ${pair.states}, and ${killed.missing}`;
      return stalledMs > verdictDelayMs(pair.timing) && isProtected()
        ? `the verdict is PROTECTED, but nothing was committed for ${Math.round(stalledMs)} ms`
        : null;
    },
  };
}
