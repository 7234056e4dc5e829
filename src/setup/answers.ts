/**
 * Collects the answers from flags and a terminal. Without a terminal, all missing or wrong answers are
 * reported at once.
 */
import { errorText, trimmedText, typedFault } from '../base/index.ts';
import type { Outline } from '../profile/index.ts';
import type { Alike } from './alike.ts';
import { setupFaults, SetupFault } from './faults.ts';
import { floatingHere, floatingIn } from './floating.ts';
import { isHere, type Machine } from './machine.ts';
import type { Foundation } from './plan.ts';
import {
  FLAGS,
  HOW_TO_OPEN,
  OPTIONAL_FLAGS,
  questionsFor,
  serverFrom,
  witnessFrom,
  type Answers,
  type Flag,
  type Question,
} from './questions.ts';

export interface Person {
  /** Returns what the user typed; empty to accept the default. */
  asked(question: Question, usual: string | null): Promise<string>;
  told(sentence: string): void;
}

export type AnswersRequest = Readonly<{
  given: Readonly<Partial<Record<Flag, string>>>;
  machine: Machine;
  /** Null if there is no terminal. */
  person: Person | null;
  /** Defaults from a pair that the machine already has. They are checked like typed answers. */
  alike?: Alike | undefined;
}>;

export async function answersFor({ given, machine, person, alike }: AnswersRequest): Promise<Answers> {
  if (given.share !== undefined && given.witness !== undefined)
    throw refusal(['--share, --witness: a pair has a share or a witness. Use only one of the two']);
  const empty = FLAGS.filter((flag) => !OPTIONAL_FLAGS.some((one) => one === flag)).map((flag) => [flag, '']);
  const answers = Object.fromEntries(empty) as { -readonly [F in keyof Answers]: Answers[F] };
  const wrong = new Map<Flag, string>();
  let hasAsked = false;
  for (const question of questionsFor(given)) {
    const { flag, isExtra = false } = question;
    const isAlwaysAsked: boolean = question.isAlwaysAsked && (hasAsked || !isExtra);
    const isGiven = given[flag] !== undefined;
    // Later defaults depend on the missing answer, so errors in them would only repeat it.
    if (wrong.size > 0 && !isAlwaysAsked && !isGiven) continue;
    const inherited = alike?.(flag, answers, given);
    const usual = inherited ?? (await question.usual(answers, machine));
    let said: string | null = given[flag] ?? (isAlwaysAsked ? null : usual);
    for (;;) {
      hasAsked ||= said === null;
      said ??= person === null ? '' : await person.asked(question, usual);
      try {
        const typed = trimmedText(said) || (inherited ?? '');
        // Directories must match existing names exactly.
        const odd = typedFault(flag === 'share' ? typed.normalize('NFC') : typed);
        if (odd !== null) throw new Error(odd);
        if (typed !== '')
          answers[question.either?.flagOf(typed) ?? flag] = await question.read(typed, answers, machine);
        else if (usual !== null) answers[flag] = usual;
        else throw new Error(person === null ? `missing. ${question.text}` : 'an answer is required');
        break;
      } catch (error) {
        const sentence = errorText(error);
        if (person === null) {
          wrong.set(flag, sentence);
          break;
        }
        person.told(sentence);
        said = null;
      }
    }
    if (isExtra && answers[flag] === usual) Reflect.deleteProperty(answers, flag);
  }
  if (wrong.size === 0) return answers;
  throw refusal([...wrong].map(([flag, sentence]) => `--${flag}: ${sentence}`));
}

const refusal = (wrong: readonly string[]): SetupFault =>
  new SetupFault('LS_SETUP_ANSWERS', setupFaults.LS_SETUP_ANSWERS(wrong));

/**
 * Checks that the answers given on the other machine are valid on this one too. Returns the floating addresses with
 * this machine's interfaces. Rejects with `SetupFault`.
 */
export async function checkCarried(
  { server, answers }: Foundation,
  machine: Machine,
): Promise<string | undefined> {
  const wrong: string[] = [];
  const host = answers[server];
  const why = await serverFrom(host, machine).then(() => null, errorText);
  if (why !== null) wrong.push(why);
  else if (!(await isHere(host, machine)))
    wrong.push(
      `${host}, the address of the ${server}, is not an address of this machine. Its addresses are ${machine.addresses.join(', ')}`,
    );
  const place =
    answers.witness === undefined
      ? await whyNoShare(answers.share, machine)
      : await witnessFrom(answers.witness, { ...answers, on: server }, machine).then(
          () => null,
          (error: unknown) => `the witness: ${errorText(error)}`,
        );
  if (place !== null) wrong.push(place);
  if (wrong.length > 0) throw refusal(wrong);
  if (answers.floating === undefined) return undefined;
  return floatingHere({ ...answers, on: server }, machine).catch((error: unknown) => {
    throw refusal([`the floating address: ${errorText(error)}`]);
  });
}

/** Throws a `SetupFault` if another pair of this machine has one of the floating addresses. */
export function checkFloatingFree({ floating }: Answers, pairs: readonly Outline[]): void {
  for (const { address } of floatingIn(floating)) {
    const owner = pairs.find((pair) => pair.floating?.includes(address));
    if (owner !== undefined)
      throw refusal([
        `--floating: ${address} belongs to the pair ${owner.name}. Each pair needs its own floating address`,
      ]);
  }
}

async function whyNoShare(share: string, machine: Machine): Promise<string | null> {
  const missing = await machine.whyNoDirectory(share);
  if (missing !== null) return `the share: ${share} ${missing}. Mount it as on the other machine`;
  const closed = await machine.whyNotWritable(share);
  return closed === null ? null : `the share: ${share} ${closed}. ${HOW_TO_OPEN}`;
}
