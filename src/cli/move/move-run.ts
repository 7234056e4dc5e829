/** One run of the mover in either direction. It counts what moves, and keeps the reasons for what stays. */
import { countText, countWithNoun, durationText, matchesActiveMqPattern } from '../../base/index.ts';
import { quoteClientId, stripUnprintable } from '../terminal/quote-client-id.ts';
import { UNLIMITED, type JavaMover, type MoveTerms } from './java-mover.ts';
import type { MoveFile } from './move-file.ts';
import { OwnQueues } from './own-queues.ts';
import { lengthIn, type PairQueues } from './pair-queues.ts';

const LISTED_MAX = 100;
const HOW_TO_DELETE =
  "To give up a message or a job, delete it by its ID in ActiveMQ's web console or over JMX (docs/setup/from-activemq.md#what-cant-move)";
const PROGRESS_MS = 5_000;

/** `bytes`: only in a dry run. */
type Amount = { messages: number; bytes: number };
type Outcome = Readonly<{ messages: number; reasons: readonly string[] }>;

/** Returns true if a pattern with ActiveMQ's wildcards covers the name. */
export const matchesAny = (patterns: readonly string[], name: string): boolean =>
  patterns.some((pattern) => matchesActiveMqPattern(name.split('.'), pattern.split('.')));

export class MoveRun {
  readonly mover: JavaMover;
  readonly pair: PairQueues;
  readonly own: OwnQueues;
  readonly file: MoveFile;
  readonly terms: MoveTerms;
  /** For each source, why messages stay there. A later attempt replaces the entry. */
  readonly left = new Map<string, readonly string[]>();
  /** For each source, ActiveMQ's own number of messages at the start. */
  sizes: ReadonlyMap<string, number> = new Map();
  /** For each source, how many of its messages the other broker has. */
  readonly #taken = new Map<string, number>();
  /** The dead letters that a dry run has not seen, so that their queue is unknown. */
  #unseen = 0;
  /** For each destination, what has arrived. */
  readonly #arrived = new Map<string, Amount>();
  /** The length of each queue of the pair before its first message arrived. */
  readonly #before = new Map<string, number>();

  constructor(mover: JavaMover, pair: PairQueues, file: MoveFile, terms: MoveTerms) {
    [this.mover, this.pair, this.file, this.terms] = [mover, pair, file, terms];
    this.own = new OwnQueues(pair, terms.receipts);
    mover.onMoved = (words) => add(this.#arrived, words);
  }

  get total(): number {
    return messagesIn(this.#arrived) + this.#unseen;
  }

  isChosen(queue: string): boolean {
    return !this.own.has(queue) && (this.file.queues === undefined || matchesAny(this.file.queues, queue));
  }

  /** Runs a command for one source, and prints its counts. `as`: the name under which its messages count. */
  async transfer(source: string, command: readonly (string | boolean)[], as?: string): Promise<Outcome> {
    const { isDryRun } = this.terms;
    const moved = new Map<string, Amount>();
    let reasons: string[] = [];
    let known = 0;
    let obstacleKind = '';
    const progress = progressOf(source, (this.sizes.get(source) ?? 0) - (this.#taken.get(source) ?? 0));
    const obstacle = await this.mover.run(command, {
      started: () => {
        reasons = [];
        if (isDryRun) moved.clear();
      },
      moved: ([target = '', ...amount]) => {
        add(moved, [as ?? target, ...amount]);
        progress(messagesIn(moved));
      },
      item: () =>
        console.error(
          `warning: ${source} has former dead letters, which stay in it. If it is a dead-letter queue, list it under deadLetters in the file`,
        ),
      known: ([count]) => (known += Number(count)),
      left: ([message, why]) => void reasons.push(`${message}: ${why}`),
      obstacle: ([kind = '']) => (obstacleKind = kind),
      space: async (queue) => (isDryRun ? UNLIMITED : this.#spaceIn(queue)),
    });
    const refused = reasons.length;
    // A user needs no permission for a source that ActiveMQ counts as empty. The counts at the end check it again.
    const isHarmless = obstacleKind === 'denied' && this.sizes.get(source) === 0;
    if (obstacle !== null && !isHarmless) reasons.push(obstacle);
    const advice = this.terms.isBack || refused === 0 ? [] : [HOW_TO_DELETE];
    this.left.set(source, [...reasons, ...advice]);
    const messages = messagesIn(moved);
    this.#taken.set(source, (this.#taken.get(source) ?? 0) + messages + known);
    // ActiveMQ shows a browser only the start of a long queue.
    const size = isDryRun && obstacle === null ? (this.sizes.get(source) ?? 0) : 0;
    const unseen = Math.max(size - messages - known - reasons.length, 0);
    const hasOneTarget = moved.size === 1 && command[0] !== 'deadLetters';
    for (const [target, seen] of moved) {
      const count = seen.messages + (hasOneTarget ? unseen : 0);
      add(this.#arrived, [target, String(count), String(Math.round((seen.bytes * count) / seen.messages))]);
      const what = `${countWithNoun(count, 'message')} from ${source} to ${quoteClientId(target)}`;
      console.log(`${isDryRun ? 'would move' : 'moved'} ${what}`);
    }
    if (unseen > 0 && !hasOneTarget) {
      this.#unseen += unseen;
      console.log(`would move ${countWithNoun(unseen, 'further message')} from ${source}`);
    }
    return { messages, reasons };
  }

  /** Ends the connections, and deletes the mover's queues unless a later move needs them. `isComplete`: see Brokers.java. */
  async finish(isComplete: boolean): Promise<void> {
    const source = `the queue ${quoteClientId(this.terms.receipts)}`;
    let receipts = 0;
    const why = await this.mover.run(['finish', isComplete], {
      started: () => (receipts = 0),
      known: ([count]) => (receipts += Number(count)),
      item: ([broker, refusal = '']) =>
        console.error(
          `warning: ${source} stays empty in ${broker}, which does not let the mover delete it: ${stripUnprintable(refusal)}`,
        ),
      left: ([broker, reason]) =>
        void this.left.set(`${source} in ${broker}`, [`${reason}. Move them with another --receipts`]),
    });
    if (why !== null) this.left.set(source, [why]);
    if (!this.terms.isDryRun) await this.own.delete(why !== null || receipts > 0);
  }

  /** Checks that each source has given what ActiveMQ counted at the start, and is empty by its counts at the end. */
  compareSizes(atEnd: ReadonlyMap<string, number>): void {
    for (const source of new Set([...this.sizes.keys(), ...atEnd.keys()])) {
      const [before = 0, taken = 0, rest = 0] = [this.sizes, this.#taken, atEnd].map((all) =>
        all.get(source),
      );
      const reasons = this.left.get(source) ?? [];
      const advice = reasons.length > 0 ? '' : '. Stop its producers and consumers';
      if (rest > 0)
        this.left.set(source, [
          ...reasons,
          `ActiveMQ still counts ${countWithNoun(rest, 'message')}${advice}`,
        ]);
      else if (taken < before)
        this.left.set(source, [
          ...reasons,
          `ActiveMQ counted ${countWithNoun(before, 'message')}, but ${countText(taken)} moved. Consumers, expiry or a failover of ActiveMQ removed the others`,
        ]);
    }
  }

  /** Call this before the first message arrives in a queue of the pair. */
  async watch(queue: string) {
    const state = await this.pair.stateOf(queue);
    if (!this.#before.has(queue)) this.#before.set(queue, state.length);
    return state;
  }

  /** A queue that refuses messages is worth waiting for if a consumer reads it. It also knows best which bytes fit. */
  async #spaceIn(queue: string): Promise<readonly number[]> {
    if (this.own.has(queue) || queue.includes('://')) return UNLIMITED;
    const { space, mayDrop, isRead } = await this.watch(queue);
    if (space === null || (isRead && !mayDrop)) return UNLIMITED;
    return [space.messages, mayDrop ? space.bytes : UNLIMITED[1]];
  }

  /** Checks that each queue of the pair has grown by what has moved there. `skipped`: those with a reason of their own. */
  async compareCounts(skipped: ReadonlySet<string>): Promise<void> {
    const rows = await this.pair.all();
    for (const [queue, before] of this.#before) {
      const [moved, now] = [this.#arrived.get(queue)?.messages ?? 0, lengthIn(rows, queue)];
      if (now >= before + moved || skipped.has(queue)) continue;
      this.left.set(`the pair's queue ${quoteClientId(queue)}`, [
        `it had ${countText(before)} and took ${countText(moved)}, but now has ${countText(now)}. Consumers, expiry or a limit removed the others; see lockstep queue show`,
      ]);
    }
  }

  /** For a dry run: checks that each queue of the pair has space for what would move there. */
  async compareSpace(): Promise<void> {
    for (const [queue, { messages, bytes }] of this.#arrived) {
      const { space } = await this.pair.stateOf(queue);
      if (space === null || (messages <= space.messages && bytes <= space.bytes)) continue;
      this.left.set(`the pair's queue ${quoteClientId(queue)}`, [
        `it has no space for ${countWithNoun(messages, 'message')} of about ${countWithNoun(bytes, 'byte')}. Raise its limits`,
      ]);
    }
  }

  /** Prints what stays behind. Returns true if nothing does. */
  report(): boolean {
    const problems = [...this.left].filter(([, reasons]) => reasons.length > 0);
    for (const [source, reasons] of problems) {
      console.log(`not complete: ${source}`);
      for (const reason of reasons.slice(0, LISTED_MAX)) console.log(`  ${stripUnprintable(reason)}`);
      if (reasons.length > LISTED_MAX) console.log(`  and ${countText(reasons.length - LISTED_MAX)} more`);
    }
    return problems.length === 0;
  }
}

const messagesIn = (amounts: ReadonlyMap<string, Amount>): number =>
  [...amounts.values()].reduce((sum, { messages }) => sum + messages, 0);

/** Returns a function that now and then prints how far a source is. `total`: ActiveMQ's count; 0 if it is not known. */
function progressOf(source: string, total: number): (moved: number) => void {
  const startedAt = performance.now();
  let shownAt = startedAt;
  return (moved) => {
    const now = performance.now();
    if (now < shownAt + PROGRESS_MS) return;
    shownAt = now;
    const rest = ` of ${countText(total)}, about ${durationText(((now - startedAt) * (total - moved)) / moved)} left`;
    console.error(`moving ${source}: ${countText(moved)}${moved < total ? rest : ' so far'}`);
  };
}

function add(amounts: Map<string, Amount>, [name = '', messages, bytes]: readonly string[]): void {
  const sum = amounts.get(name) ?? { messages: 0, bytes: 0 };
  amounts.set(name, { messages: sum.messages + Number(messages), bytes: sum.bytes + Number(bytes) });
}
