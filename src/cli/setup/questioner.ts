/**
 * Prompts for the answers of `lockstep init` in a terminal. Rejects on Ctrl-C or at the end of the input. If the
 * input ends at the extra questions, they get their defaults, so that a script that types only the other answers
 * works.
 */
import { createInterface } from 'node:readline';
import { hostname } from 'node:os';
import { setupFaults, SetupFault, type Person, type Question } from '../../setup/index.ts';
import { filled } from '../terminal/wrapped.ts';

export function atTerminal(addresses: readonly string[]): Person & Readonly<{ leave: () => void }> {
  const lines = createInterface({ input: process.stdin, output: process.stdout, historySize: 0 });
  console.log(
    filled(
      `This machine is ${hostname()}, ${addresses.join(', ')}. Press Enter to accept the answer in [brackets]. Nothing is written before the last answer.`,
    ),
  );
  let before: Question | null = null;
  let [isClosed, isInterrupted] = [false, false];
  lines.once('close', () => (isClosed = true));
  lines.once('SIGINT', () => {
    isInterrupted = true;
    lines.close();
  });
  // Answers that were pasted or typed before their question.
  const ahead: string[] = [];
  lines.on('line', (typed) => ahead.push(typed));
  return {
    asked: (question, usual) =>
      new Promise((resolve, reject) => {
        const isFirstTry = question !== before;
        const text = isFirstTry ? `\n${filled(question.text)}\n` : '';
        before = question;
        const ended = (): void =>
          question.isExtra === true && isFirstTry && !isInterrupted
            ? resolve('')
            : reject(new SetupFault('LS_SETUP_ENDED', setupFaults.LS_SETUP_ENDED()));
        const prompt = `${text}${question.either?.prompt ?? question.flag}${usual === null ? '' : ` [${usual}]`}: `;
        const early = isInterrupted ? undefined : ahead.shift();
        if (early !== undefined) {
          console.log(`${prompt}${early}`);
          return resolve(early);
        }
        if (isClosed) return ended();
        lines.once('close', ended);
        lines.question(prompt, (typed) => {
          lines.off('close', ended);
          resolve(typed);
        });
      }),
    told: (sentence) => console.log(filled(`Not accepted: ${sentence}.`)),
    leave: () => lines.close(),
  };
}
