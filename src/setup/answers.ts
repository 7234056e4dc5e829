/**
 * Collects the answers from flags and a terminal. Without a terminal, all missing or wrong answers are
 * reported at once.
 */
import { errorText, trimmedText, typedTextIssue, type ServerName } from '../base/index.ts';
import type { ProfileSummary } from '../profile/index.ts';
import type { SuggestedDefaults } from './suggested-defaults.ts';
import { setupErrors, SetupError } from './errors.ts';
import { floatingHere, floatingIn } from './floating-address.ts';
import { isHere, type Machine } from './machine.ts';
import type { PairSeed } from './plan.ts';
import {
  FLAGS,
  SHARE_PERMISSION_REMEDY,
  OPTIONAL_FLAGS,
  questionsFor,
  serverFrom,
  witnessFrom,
  type Answers,
  type Flag,
  type InitQuestion,
} from './questions.ts';

export interface Prompter {
  /** Returns what the user typed; empty to accept the default. */
  ask(question: InitQuestion, defaultAnswer: string | null): Promise<string>;
  showError(message: string): void;
}

export type AnswersRequest = Readonly<{
  given: Readonly<Partial<Record<Flag, string>>>;
  machine: Machine;
  /** Null if there is no terminal. */
  prompter: Prompter | null;
  /** Defaults from a pair that the machine already has. They are checked like typed answers. */
  suggested?: SuggestedDefaults | undefined;
}>;

export async function collectAnswers({
  given,
  machine,
  prompter,
  suggested,
}: AnswersRequest): Promise<Answers> {
  if (given.share !== undefined && given.witness !== undefined)
    throw answersError(['--share, --witness: a pair has a share or a witness. Use only one of the two']);
  const empty = FLAGS.filter((flag) => !OPTIONAL_FLAGS.some((one) => one === flag)).map((flag) => [flag, '']);
  const answers = Object.fromEntries(empty) as { -readonly [F in keyof Answers]: Answers[F] };
  const issues = new Map<Flag, string>();
  let hasAsked = false;
  for (const question of questionsFor(given)) {
    const { flag, isExtra = false } = question;
    const isAlwaysAsked: boolean = question.isAlwaysAsked && (hasAsked || !isExtra);
    const isGiven = given[flag] !== undefined;
    // Later defaults depend on the missing answer, so errors in them would only repeat it.
    if (issues.size > 0 && !isAlwaysAsked && !isGiven) continue;
    const inherited = suggested?.(flag, answers, given);
    const defaultAnswer = inherited ?? (await question.defaultAnswer(answers, machine));
    let input: string | null = given[flag] ?? (isAlwaysAsked ? null : defaultAnswer);
    for (;;) {
      hasAsked ||= input === null;
      input ??= prompter === null ? '' : await prompter.ask(question, defaultAnswer);
      try {
        const typed = trimmedText(input) || (inherited ?? '');
        // Directories must match existing names exactly.
        const odd = typedTextIssue(flag === 'share' ? typed.normalize('NFC') : typed);
        if (odd !== null) throw new Error(odd);
        if (typed !== '')
          answers[question.either?.flagOf(typed) ?? flag] = await question.read(typed, answers, machine);
        else if (defaultAnswer !== null) answers[flag] = defaultAnswer;
        else throw new Error(prompter === null ? `missing. ${question.text}` : 'an answer is required');
        break;
      } catch (error) {
        const message = errorText(error);
        if (prompter === null) {
          issues.set(flag, message);
          break;
        }
        prompter.showError(message);
        input = null;
      }
    }
    if (isExtra && answers[flag] === defaultAnswer) Reflect.deleteProperty(answers, flag);
  }
  if (issues.size === 0) return answers;
  throw answersError([...issues].map(([flag, message]) => `--${flag}: ${message}`));
}

export const answersError = (issues: readonly string[]): SetupError =>
  new SetupError('LS_SETUP_ANSWERS', setupErrors.LS_SETUP_ANSWERS(issues));

/**
 * Checks that the answers given on the other machine are valid on this one too. Returns the floating addresses with
 * this machine's interfaces. Rejects with `SetupError`.
 */
export async function checkSeed(
  { server, answers }: PairSeed,
  machine: Machine,
): Promise<string | undefined> {
  const issues: string[] = [];
  const why = await whyNotHere(answers[server], server, machine);
  if (why !== null) issues.push(why);
  const lockIssue =
    answers.witness === undefined
      ? await whyNoShare(answers.share, machine)
      : await witnessFrom(answers.witness, { ...answers, on: server }, machine).then(
          () => null,
          (error: unknown) => `the witness: ${errorText(error)}`,
        );
  if (lockIssue !== null) issues.push(lockIssue);
  if (issues.length > 0) throw answersError(issues);
  if (answers.floating === undefined) return undefined;
  return floatingHere({ ...answers, on: server }, machine).catch((error: unknown) => {
    throw answersError([`the floating address: ${errorText(error)}`]);
  });
}

/** Returns null if `host` is an address of this machine. */
export async function whyNotHere(host: string, server: ServerName, machine: Machine): Promise<string | null> {
  const why = await serverFrom(host, machine).then(() => null, errorText);
  if (why !== null || (await isHere(host, machine))) return why;
  return `${host}, the address of the ${server}, is not an address of this machine. Its addresses are ${machine.addresses.join(', ')}`;
}

/** Throws a `SetupError` if another pair of this machine has one of the floating addresses. */
export function checkFloatingFree({ floating }: Answers, pairs: readonly ProfileSummary[]): void {
  for (const { address } of floatingIn(floating)) {
    const owner = pairs.find((pair) => pair.floating?.includes(address));
    if (owner !== undefined)
      throw answersError([
        `--floating: ${address} belongs to the pair ${owner.name}. Each pair needs its own floating address`,
      ]);
  }
}

export async function whyNoShare(share: string, machine: Machine): Promise<string | null> {
  const missing = await machine.whyNoDirectory(share);
  if (missing !== null) return `the share: ${share} ${missing}. Mount it as on the other machine`;
  const closed = await machine.whyNotWritable(share);
  return closed === null ? null : `the share: ${share} ${closed}. ${SHARE_PERMISSION_REMEDY}`;
}
