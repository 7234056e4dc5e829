/**
 * Prompts for the answers of `lockstep init` in a terminal. Rejects on Ctrl-C or at the end of the input. If the
 * input ends at the extra questions, they get their defaults, so that a script that types only the other answers
 * works.
 */
import { createInterface } from 'node:readline';
import { hostname } from 'node:os';
import { setupErrors, SetupError, type Prompter, type InitQuestion } from '../../setup/index.ts';
import { wrapParagraph } from '../terminal/wrap.ts';

export function terminalPrompter(addresses: readonly string[]): Prompter & Readonly<{ close: () => void }> {
  const lines = createInterface({ input: process.stdin, output: process.stdout, historySize: 0 });
  console.log(
    wrapParagraph(
      `This machine is ${hostname()}, ${addresses.join(', ')}. Press Enter to accept the answer in [brackets]. Nothing is written before the last answer.`,
    ),
  );
  let before: InitQuestion | null = null;
  let [isClosed, isInterrupted] = [false, false];
  lines.once('close', () => (isClosed = true));
  lines.once('SIGINT', () => {
    isInterrupted = true;
    lines.close();
  });
  // Answers that were pasted or typed before their question.
  const typedAhead: string[] = [];
  lines.on('line', (typed) => typedAhead.push(typed));
  return {
    ask: (question, defaultAnswer) =>
      new Promise((resolve, reject) => {
        const isFirstTry = question !== before;
        const text = isFirstTry ? `\n${wrapParagraph(question.text)}\n` : '';
        before = question;
        const ended = (): void =>
          question.isExtra === true && isFirstTry && !isInterrupted
            ? resolve('')
            : reject(new SetupError('LS_SETUP_ENDED', setupErrors.LS_SETUP_ENDED()));
        const prompt = `${text}${question.either?.prompt ?? question.flag}${defaultAnswer === null ? '' : ` [${defaultAnswer}]`}: `;
        const early = isInterrupted ? undefined : typedAhead.shift();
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
    showError: (sentence) => console.log(wrapParagraph(`Not accepted: ${sentence}.`)),
    close: () => lines.close(),
  };
}
