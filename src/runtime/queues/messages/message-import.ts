/**
 * Imports JSON Lines into a queue. Each batch is committed together with a note that has the number and the digest of all
 * messages so far. A later import of a file with the same first line finds that note, and skips these messages.
 */
import { sourceQueueOf, STEP_BYTES, turnsOf, type SlicedWork } from '../../../base/index.ts';
import { queueAddress, type MessageContent, type Op } from '../../../core/broker/index.ts';
import { importLine, LineError, withoutExpiry, type Naming } from '../../../core/translation/index.ts';
import type { Admission } from '../../connections/index.ts';
import type { ReplicatedMetadata } from '../../metadata/index.ts';
import { batchLimit, BatchTarget, entering, sizeOf, type Obstacle, type TaskHost } from './batch.ts';
import { FileLines } from './file-lines.ts';
import type { MessageTally } from './message-tally.ts';

export type ImportOptions = Readonly<{
  /** The name of a declared queue, or of its dead letters. */
  queue: string;
  /** True: it skips nothing. */
  again: boolean;
  removesExpiry: boolean;
  /** True: the messages come from an archive, and a later replay leaves these copies out. */
  isReplay?: boolean | undefined;
  tally?: MessageTally | undefined;
  /** Returns true if the operator may name this queue as the origin of a dead letter, which a return then sends there. */
  mayEnter: (queue: string) => boolean;
  naming: Naming;
  lineBytesMax: number;
  packetBytesMax?: number;
  digest: (text: string) => string;
  /** Throws `LineError` if no client could send the message. */
  checkProtocol: (content: MessageContent) => void;
}>;

export type ImportHost = TaskHost &
  Readonly<{
    metadata: Pick<ReplicatedMetadata, 'read' | 'operation'>;
    admission: Pick<Admission, 'admit'>;
  }>;

/** `differs`: the file does not have the messages that the note counts. `overtaken`: another import has changed the note. */
export type ImportObstacle = Obstacle | 'badLine' | 'differs' | 'overtaken';

type Position = Readonly<{ messages: number; digest: string }>;
type Parsed = Readonly<{ line: number; content: MessageContent; position: Position }>;

const START: Position = { messages: 0, digest: '' };
const NOTES = 'imports/';
const NOTE_MS = 30 * 86_400_000;
/** The cost of a line, apart from its length. */
const LINE_STEPS = 16;

/** Returns true if this note shares its entry with the messages of a replay. */
export const isReplayNote = (name: string, text: Uint8Array): boolean =>
  name.startsWith(NOTES) && Buffer.from(text).includes('"isReplay":true');

export class MessageImport {
  /** Number of messages that are committed, and of those among them that had expired. */
  messages = 0;
  expired = 0;
  /** `why`: only for a bad line. */
  stopped: Readonly<{ obstacle: ImportObstacle; line: number; why: string }> | null = null;
  isDone = false;
  readonly #host: ImportHost;
  readonly #options: ImportOptions;
  readonly #lines: FileLines;
  #position = START;
  /** How far earlier imports came. */
  #earlier = START;
  #note: Readonly<{ name: string; text: string | null }> = { name: '', text: null };

  constructor(host: ImportHost, options: ImportOptions) {
    this.#host = host;
    this.#options = options;
    this.#lines = new FileLines(options.lineBytesMax);
  }

  /** Number of messages that earlier imports have committed. */
  get skipped(): number {
    return this.#earlier.messages;
  }

  /** Commits the lines that end in this piece of the file, up to the first obstacle. Wait for it before the next call. */
  async write(piece: Buffer, isLast: boolean): Promise<void> {
    const [{ context, commit }, { queue }] = [this.#host, this.#options];
    // The note needs the op ID of the dead letters, so their queue must exist first.
    if (
      context.broker.queues.get(queue) === null &&
      !(await commit(() => new BatchTarget(context.broker, queue).ops))
    )
      this.#stop('interrupted');
    const lines = this.#lines.read(piece, isLast);
    for (let hasMore = true; hasMore && this.stopped === null;) {
      const batch: Parsed[] = [];
      try {
        hasMore = await turnsOf(context.clock).run(this.#collect(lines, batch));
      } catch (error) {
        if (!(error instanceof LineError)) throw error;
        this.#stop('badLine', this.#lines.number, error.message);
      }
      if (batch.length > 0) await this.#commit(batch);
    }
    if (isLast && this.stopped === null && this.#position.messages < this.skipped) this.#stop('differs');
    this.isDone = isLast || this.stopped !== null;
  }

  /** Returns true if there may be more lines. */
  *#collect(lines: Iterator<string, void>, batch: Parsed[]): SlicedWork<boolean> {
    const count = batchLimit(this.#host.context.clock);
    for (let hasSpace = true; hasSpace && this.stopped === null;) {
      const next = lines.next();
      if (next.done === true) return false;
      const text = next.value;
      if (text !== '' && this.#advance(text)) {
        const content = this.#contentOf(text);
        batch.push({ line: this.#lines.number, content, position: this.#position });
        hasSpace = count(1, sizeOf(content));
      }
      yield LINE_STEPS + text.length / STEP_BYTES;
    }
    return true;
  }

  /** Returns false if an earlier import has committed this line. */
  #advance(line: string): boolean {
    const [messages, digest] = [
      this.#position.messages + 1,
      this.#options.digest(this.#position.digest + line),
    ];
    this.#position = { messages, digest };
    if (messages === 1) this.#readNote(digest);
    if (messages === this.skipped && digest !== this.#earlier.digest) this.#stop('differs');
    return messages > this.skipped;
  }

  /** A queue that was purged or created again has another op ID, so an import starts again there. */
  #readNote(firstLine: string): void {
    const { queue, again, digest } = this.#options;
    const opId = this.#host.context.broker.queues.get(queue)?.opId;
    const name = NOTES + digest(JSON.stringify([queue, opId?.seq, opId?.index, firstLine]));
    const text = this.#host.metadata.read(name);
    this.#note = { name, text };
    if (text !== null && !again) this.#earlier = JSON.parse(text) as Position; // From `#commit`.
  }

  #contentOf(line: string): MessageContent {
    const { context, admission } = this.#host;
    const { queue, naming, removesExpiry, checkProtocol, packetBytesMax = 0 } = this.#options;
    const owner = context.broker.queues.get(sourceQueueOf(queue));
    const topic = owner?.origin === 'subscription' ? owner.settings.filters[0] : undefined;
    const address = topic ?? queueAddress(sourceQueueOf(queue));
    const now = context.pairClock.now();
    const { content, letter, origin } = importLine(line, {
      address,
      now,
      clock: context.pairClock,
      naming,
      packetBytesMax,
      id: () => `ID:${context.random.id()}`,
    });
    if (/[+#]/.test(content.address))
      throw new LineError('it needs an address, because the topic of the subscription has a wildcard');
    checkProtocol(content);
    const entered = entering(context, queue, {
      content: removesExpiry ? withoutExpiry(content) : content,
      letter,
      origin: origin !== null && this.#options.mayEnter(origin) ? origin : null,
    });
    // It keeps its retain flag, but is not retained. Only its own queue gets it, and `#commit` checks the space there.
    // The queue that a dead letter has come from may be gone.
    const checked = entered.hasTrustedOrigin ? queueAddress(queue) : entered.address;
    const admitted = admission.admit(
      { ...entered, address: checked, isRetained: false },
      '',
      now,
      false,
      true,
    );
    if ('reason' in admitted) throw new LineError(`its message is refused, because ${admitted.why}`);
    return { ...entered, expiresAt: admitted.expiresAt, arrivedAt: admitted.arrivedAt };
  }

  async #commit(batch: readonly Parsed[]): Promise<void> {
    const { context, metadata, commit } = this.#host;
    const taken: Parsed[] = [];
    const decide = (): readonly Op[] => {
      const { name, text } = this.#note;
      const target = new BatchTarget(context.broker, this.#options.queue);
      const forAll = context.isDiskFull() ? 'diskFull' : metadata.read(name) === text ? null : 'overtaken';
      for (const parsed of batch) {
        const obstacle = forAll ?? (target.isAtShare ? 'diskFull' : target.obstacleFor(parsed.content));
        if (obstacle !== null) {
          this.#stop(obstacle, parsed.line);
          break;
        }
        target.add(parsed.content);
        taken.push(parsed);
      }
      if (taken.length === 0) return [];
      const position = JSON.stringify({ ...taken.at(-1)?.position, isReplay: this.#options.isReplay });
      this.#note = { name, text: position };
      return [
        ...(this.#options.tally?.attributed(target.ops) ?? target.ops),
        metadata.operation(name, position, NOTE_MS),
        ...(this.#options.tally?.add(taken.length, []) ?? []),
      ];
    };
    if (!(await commit(decide))) return this.#stop('interrupted', batch[0]?.line);
    const now = context.pairClock.now();
    this.messages += taken.length;
    this.expired += taken.filter(({ content }) => (content.expiresAt ?? Infinity) <= now).length;
  }

  #stop(obstacle: ImportObstacle, line = this.#lines.number, why = ''): void {
    this.stopped = { obstacle, line, why };
  }
}
