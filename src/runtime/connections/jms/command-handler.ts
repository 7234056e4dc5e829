/**
 * The handler for a protocol whose clients log in with a password, have no credit, and send commands without waiting for
 * the answers. It reads them in order, and stops while one of them or too many messages wait.
 */
import { turnsOf } from '../../../base/index.ts';
import type { ConsumerEnd } from '../../../core/broker/index.ts';
import type { LoginRefusal } from '../../access/index.ts';
import type { CloseAction, DisconnectReason } from '../disconnect-reason.ts';
import { jmsErrors, orRefusal, Refusal, refusal } from './errors.ts';
import { JmsClient, type ClientTerms } from './jms-client.ts';
import { JmsHandler } from './jms-handler.ts';
import { partingWords, type PartingWords } from './parting.ts';
import { SendQueue, type Send } from './send-queue.ts';

const NO_BYTES = Buffer.alloc(0);
const WAITING_MAX = 20_000;

/** The log has the details, which a stranger must not learn. */
const NOT_ACCEPTED = refusal('LS_JMS_LOGIN', 'denied', 'the user name or password is missing or invalid');
const NOT_CHECKED = refusal(
  'LS_JMS_LOGIN',
  'limit',
  "the password can't be checked just now, so try again later",
);

export interface CommandDecoder<Command> {
  /** Null before the login. */
  messageSizeMax: number | null;
  readonly bufferedBytes: number;
  push(bytes: Buffer): void;
  peek(): 'message' | 'control' | 'other';
  /** Returns null if more bytes are needed. Throws `WireError`. */
  next(): Command | null;
}

/** What the protocol's client needs from its handler. */
export type CommandFlow = Pick<
  CommandHandler<unknown>,
  'commandBytes' | 'pause' | 'afterSends' | 'createSendQueue' | 'enqueue'
>;

type Login = Readonly<{
  userName: string | null;
  password: string | null;
  terms: ClientTerms;
  accept: (client: JmsClient) => void;
  /** `mayRetry`: the server can't check the password just now. */
  refuse: (why: Refusal, mayRetry: boolean) => void;
}>;

export abstract class CommandHandler<Command> extends JmsHandler<JmsClient> {
  /** The size of the command that is being handled. */
  commandBytes = 0;
  protected abstract readonly decoder: CommandDecoder<Command>;
  /** Those that may have messages. */
  readonly #queues = new Set<SendQueue>();
  #pauses = 0;
  #isReading = false;
  #onLogin: ((result: LoginRefusal | null) => void) | null = null;
  #afterSends: Readonly<{ isDue: (queue: SendQueue) => boolean; action: () => void }> | null = null;
  /** The queue that got the last message. */
  #lastQueue: SendQueue | null = null;
  #wasBlocked = false;
  #end: ConsumerEnd = 'interrupted';

  /** May throw `WireError`. */
  protected abstract handle(command: Command): void;
  /** Ends the connection, because its input can't be read. */
  protected abstract fail(why: Refusal): void;
  /** Returns the last frame, if any. */
  protected abstract partingFrame(words: PartingWords): Buffer | null;
  /** Closes the client's consumers, and then its transactions. */
  protected abstract closeLinks(end: ConsumerEnd): void;

  get bufferedBytes(): number {
    return this.decoder.bufferedBytes;
  }

  get nextInput(): 'message' | 'control' | 'other' {
    return this.decoder.peek();
  }

  /** What one of its messages waits for; null if none waits for space. */
  protected get obstacle(): Refusal | null {
    for (const { obstacle } of this.#queues) if (obstacle !== null) return obstacle;
    return null;
  }

  protected get isWaiting(): boolean {
    if (this.#pauses > 0 || this.#afterSends !== null || this.#hasTooManySends()) return true;
    // A client that has closed only its own side still gets its answers.
    return this.connection.isLeaving && this.bufferedBytes === 0 && ![...this.#queues].every(UNTIL.mayBeLeft);
  }

  /** Reads nothing more until the result is called. */
  pause(): () => void {
    this.#pauses += 1;
    return () => {
      this.#pauses -= 1;
      this.#proceed();
    };
  }

  /** Reads nothing more until the messages so far have come this far. Then runs `action`. */
  afterSends(action: () => void, until: keyof typeof UNTIL = 'settled'): void {
    this.#afterSends = { isDue: UNTIL[until], action };
    this.#runIfDue();
  }

  createSendQueue(client: JmsClient): SendQueue {
    const queue: SendQueue = new SendQueue(client, () => {
      if (queue.isEmpty) this.#queues.delete(queue);
      if (this.connection.isOpen) this.#proceed();
    });
    return queue;
  }

  /** The next read flushes the queue. */
  enqueue(queue: SendQueue, send: Send): void {
    queue.add(send);
    this.#queues.add(queue);
    this.#lastQueue = queue;
  }

  protected push(bytes: Buffer): void {
    this.decoder.push(bytes);
  }

  protected readFrames(): void {
    if (this.#isReading) return;
    this.#isReading = true;
    // Messages that need no commit end a wait immediately.
    for (let mayGoOn = true; mayGoOn;) {
      const failure = orRefusal(() => this.#handleAll());
      if (failure instanceof Refusal) this.fail(failure);
      const wasFull = this.#hasTooManySends();
      this.#flush();
      mayGoOn = this.#runIfDue() || (wasFull && !this.#hasTooManySends());
    }
    this.#isReading = false;
    const blocked = this.#whyNotRead();
    if (blocked !== null && !this.#wasBlocked)
      this.client?.warn('LS_JMS_BLOCKED', jmsErrors.LS_JMS_BLOCKED(blocked));
    this.#wasBlocked = blocked !== null;
    if (blocked !== null || this.connection.isLeaving) this.#lastQueue?.limitWait();
  }

  protected part(reason: DisconnectReason): CloseAction {
    if (reason.type === 'lost') {
      this.#end = 'lost';
      return { finalBytes: NO_BYTES, error: null };
    }
    const words = partingWords(reason, (ms) => ({
      code: 'LS_JMS_SILENT',
      text: jmsErrors.LS_JMS_SILENT(ms, this.client !== null),
    }));
    return { finalBytes: this.partingFrame(words) ?? NO_BYTES, error: words.logged };
  }

  override ended(): void {
    this.#afterSends = null;
    this.closeLinks(this.#end);
    super.ended();
  }

  /** Ends the connection after these bytes, and logs the refusal. */
  protected close(finalBytes: Buffer | null, why: Refusal | null): void {
    if (why !== null) this.report(why);
    if (this.connection.isOpen) this.connection.end({ finalBytes: finalBytes ?? NO_BYTES, error: null });
  }

  protected report(why: Refusal): void {
    if (this.client !== null) this.client.report(why);
    else if (why.code !== 'LS_JMS_LOGIN')
      this.deps.context.warn(this.connection, { code: why.code, text: `was refused: ${why.text}` });
  }

  protected logIn({ userName, password, terms, accept, refuse }: Login): void {
    const { login, listener } = this.connection;
    const { amqp } = this.deps.context;
    if (password && !login.origin.hasTls && amqp.plainWithoutTls === 'deny')
      return refuse(
        new Refusal(
          'LS_JMS_PLAIN',
          'denied',
          `the client ${jmsErrors.LS_JMS_PLAIN(`${listener.protocol}s`)}`,
        ),
        false,
      );
    const resume = this.pause();
    const refused = (why: Refusal | LoginRefusal): void => {
      if (why instanceof Refusal) refuse(why, false);
      else {
        this.deps.context.warn(this.connection, why);
        const mayRetry = why.reason === 'busy' || why.reason === 'unavailable';
        refuse(
          mayRetry
            ? NOT_CHECKED
            : why.code === 'LS_ACCESS_SESSION'
              ? new Refusal(why.code, 'denied', `the client ${why.text}`)
              : NOT_ACCEPTED,
          mayRetry,
        );
      }
      resume();
    };
    const accepted = (client: JmsClient): void => {
      this.decoder.messageSizeMax = amqp.messageSizeMax;
      client.whyNotRead = () =>
        this.#whyNotRead() ??
        (this.#lastQueue?.holdsCommit === true ? (this.#lastQueue.obstacle?.text ?? null) : null);
      accept(client);
      resume();
    };
    this.#onLogin = (why) =>
      why === null
        ? this.connect(terms, { create: (deps) => new JmsClient(deps), accept: accepted, refuse: refused })
        : refused(why);
    login.authenticate(
      {
        clientId: '',
        userName: userName || null,
        password: userName && password !== null ? Buffer.from(password) : null,
      },
      null,
    );
    this.#takeLogin();
  }

  #takeLogin(): void {
    const result = this.deps.context.isDraining() ? null : this.connection.login.takeResult();
    if (result !== null) this.#onLogin?.(result.type === 'refused' ? result : null);
  }

  #handleAll(): void {
    const { connection } = this;
    if (this.client === null) this.#takeLogin();
    while (connection.isOpen && !connection.mustWait) {
      const before = this.bufferedBytes;
      const command = this.decoder.next();
      if (command === null) return;
      this.commandBytes = before - this.bufferedBytes;
      turnsOf(this.deps.context.clock).count(1);
      this.handle(command);
    }
  }

  #flush(): void {
    if (this.#queues.size === 0) return;
    // The acknowledgements that were read come first in the journal.
    this.deps.context.flushAcknowledgements();
    for (const queue of this.#queues) {
      queue.flush();
      if (queue.isEmpty) this.#queues.delete(queue);
    }
  }

  #runIfDue(): boolean {
    const waiting = this.#afterSends;
    if (waiting === null || this.deps.context.isDraining() || ![...this.#queues].every(waiting.isDue))
      return false;
    this.#afterSends = null;
    waiting.action();
    return true;
  }

  #proceed(): void {
    if (!this.#isReading && this.connection.isOpen) this.connection.read();
  }

  #hasTooManySends(): boolean {
    const queue = this.#lastQueue;
    // Requests for receipts wait there too.
    return (
      queue?.isFull === true &&
      this.bufferedBytes > 0 &&
      (this.nextInput === 'message' || queue.length > WAITING_MAX)
    );
  }

  #whyNotRead(): string | null {
    const queue = this.#lastQueue;
    const isCause = queue !== null && (this.#hasTooManySends() || this.#afterSends?.isDue(queue) === false);
    return isCause ? (queue.obstacle?.text ?? null) : null;
  }
}

/** `settled`: the messages are stored, or wait for space. `mayBeLeft`: the same, and no commit is among them. */
const UNTIL = {
  settled: ({ isEmpty, waitsForSpace }: SendQueue): boolean => isEmpty || waitsForSpace,
  mayBeLeft: (queue: SendQueue): boolean => UNTIL.settled(queue) && !queue.hasCommits,
  stored: ({ isEmpty }: SendQueue): boolean => isEmpty,
} as const;
