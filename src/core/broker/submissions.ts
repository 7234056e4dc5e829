/**
 * Applies `submit` and `transact`. Everything is checked before anything changes, and only against state that both
 * servers have. Source: PROTOCOL.md §1 (state).
 */
import { isRoutedAddress } from '../../base/index.ts';
import { queuedBytes } from './checkpoint/stored-page.ts';
import type { DeclaredQueues } from './declared-queues.ts';
import { Message, NO_OP_ID, type MessageContent, type OpId } from './operations/message.ts';
import type { Op } from './operations/op.ts';
import type {
  QueuedNumbers,
  Sender,
  Submission,
  SubmitOutcome,
  TransactedWork,
} from './operations/submission.ts';
import { PlannedSpace } from './queues/overflow.ts';
import type { MessageQueue } from './queues/message-queue.ts';
import type { Recipients } from './route-cache.ts';
import type { SpaceLimits } from './space-limits.ts';
import type { State } from './state.ts';

export type Rejection = Extract<SubmitOutcome, { type: 'rejected' }>;
/** `settles`: what the same operation removes. `from`: as in `Router.route`. */
export type SpaceRequest = Readonly<{
  sender: Sender;
  sends: readonly Submission[];
  settles?: TransactedWork['settles'];
  rejects?: TransactedWork['rejects'];
  from?: string | null;
}>;
type Route = Readonly<{ message: Message; recipients: Recipients }>;
type PlannedSends = Map<Submission, Route>;

/** Number of queues that a transaction fills at a time. */
const QUEUES_AT_A_TIME = 32;

const ACCEPTED: SubmitOutcome = { type: 'accepted', duplicates: 0 };
const DUPLICATE: SubmitOutcome = { type: 'accepted', duplicates: 1 };
const UNROUTED: SubmitOutcome = { ...ACCEPTED, unrouted: [0] };
export const MESSAGE_GONE: Rejection = { type: 'rejected', why: 'gone', address: '' };

export class Submissions {
  readonly #state: State;
  readonly #queues: DeclaredQueues;
  readonly #space: SpaceLimits;

  constructor(state: State, queues: DeclaredQueues, space: SpaceLimits) {
    this.#space = space;
    this.#state = state;
    this.#queues = queues;
  }

  submit(op: Extract<Op, { type: 'submit' }>, opId: OpId): SubmitOutcome {
    const { router, duplicateIds } = this.#state;
    if (duplicateIds.has(op.sender, op)) return DUPLICATE;
    const message = new Message(opId, op.content);
    const rejection = this.#whyNever(message);
    if (rejection !== null) return rejection;
    const routed = router.route(message, null, op.sender.container);
    if (routed === 'refused') return rejected('full', message);
    duplicateIds.add(op.sender, op, opId, op.at);
    return routed === 'unmatched' && isRoutedAddress(message.address) ? UNROUTED : ACCEPTED;
  }

  /** Each send takes one op ID, and then each rejected message one. */
  transact(op: Extract<Op, { type: 'transact' }>, { seq, index }: OpId): SubmitOutcome {
    const { registry, duplicateIds } = this.#state;
    const { sender, sends, settles, rejects, at } = op;
    const planned = this.plan(op, { seq, index });
    if (!(planned instanceof Map)) return planned;
    for (const { queue, numbers } of settles) registry.at(queue)?.applySettle(numbers);
    this.#fanOut([...planned.values()]);
    for (const [send, { message }] of planned) duplicateIds.add(sender, send, message.opId, at);
    let next = index + sends.length;
    for (const reject of rejects) {
      const requeue = { type: 'requeue', isCounted: true, isFinal: true, at, ...reject } as const;
      this.#queues.applyRequeue(requeue, { seq, index: next });
      next += reject.numbers.length;
    }
    const accepted = { type: 'accepted', duplicates: sends.length - planned.size } as const;
    const unrouted: number[] = [];
    for (const { message, recipients } of planned.values())
      if (recipients.route !== undefined && recipients.queues.length === 0)
        unrouted.push(message.opId.index - index);
    return unrouted.length === 0 ? accepted : { ...accepted, unrouted };
  }

  /**
   * Returns the rejection if a full queue would refuse the work; otherwise null. `earlier`: operations that come first,
   * and may make space. It plans the work only if a queue is near its limit.
   */
  whyFull(request: SpaceRequest, earlier: Iterable<Op>): Rejection | null {
    for (const send of request.sends)
      if (this.#space.refuses(send.content, request) && !this.#state.duplicateIds.has(request.sender, send))
        return rejected('full', send.content);
    const tight = this.#tightQueuesOf(request.sends);
    if (tight.length === 0) return null;
    const space = new PlannedSpace();
    const queues = new Set(tight);
    for (const op of earlier)
      for (const [queue, numbers] of this.#removalsOf(op))
        if (queue !== undefined && queues.has(queue))
          for (const queued of numbers.map((number) => queue.get(number)))
            if (queued !== null) space.remove(queue, queuedBytes(queued));
    this.#state.router.selectors.renew();
    const planned = this.plan(request, NO_OP_ID, space);
    return planned instanceof Map || planned.why !== 'full' ? null : planned;
  }

  /** Returns false if the messages are too many or too large even for empty queues. */
  canEverFit({ sender, sends }: SpaceRequest): boolean {
    this.#state.router.selectors.renew();
    const planned = this.plan({ sender, sends }, NO_OP_ID, new PlannedSpace(true));
    return planned instanceof Map || planned.why !== 'full';
  }

  /** Returns a function that says why `submit` would reject a message, after those of its earlier calls; null if not. */
  planner(): (sender: Sender, content: MessageContent) => Rejection['why'] | null {
    const { router } = this.#state;
    const space = new PlannedSpace();
    router.selectors.renew();
    return (sender, content) => {
      const message = new Message(NO_OP_ID, content);
      const isFull = (): boolean =>
        this.#space.refuses(content, { sender }) || router.plan(message, sender.container, space) === null;
      return this.#whyNever(message)?.why ?? (isFull() ? 'full' : null);
    };
  }

  /** Returns the sends that are no duplicates, or else why the transaction is rejected. Changes nothing. */
  plan(
    { sender, sends, settles = [], rejects = [], from = null }: SpaceRequest,
    { seq, index }: OpId,
    space = new PlannedSpace(),
  ): PlannedSends | Rejection {
    const { router, duplicateIds } = this.#state;
    if (!settles.every((list) => this.#areQueued(list, space))) return MESSAGE_GONE;
    if (!rejects.every((list) => this.#areQueued(list, null))) return MESSAGE_GONE;
    const planned: PlannedSends = new Map();
    const explicitIds = new Set<string>();
    for (const [n, send] of sends.entries()) {
      const { content, duplicateId } = send;
      if (duplicateIds.has(sender, send)) continue;
      if (duplicateId?.kind === 'explicit') {
        const name = `${content.address}\u0000${duplicateId.text}`;
        if (explicitIds.has(name)) continue;
        explicitIds.add(name);
      }
      const message = new Message({ seq, index: index + n }, content);
      const rejection = this.#whyNever(message);
      if (rejection !== null) return rejection;
      const recipients = router.plan(message, sender.container, space, from);
      if (recipients === null) return this.#fullFor(message, space);
      planned.set(send, { message, recipients });
    }
    return planned;
  }

  /** `space` has counted the message only up to the first queue that is full. */
  #fullFor(message: Message, space: PlannedSpace): Rejection {
    if (!isRoutedAddress(message.address)) return rejected('full', message);
    const { queues } = this.#state.router.recipientsFor(message, null);
    const full = queues.filter(
      (queue) =>
        queue.mayRefuse && (space.isOverfull(queue.messages, queue.bounds) || queue.refuses(message)),
    );
    return { ...rejected('full', message), queues: full.map(({ name }) => name) };
  }

  /** Returns the queues that would be full if they got all these messages. */
  #tightQueuesOf(sends: readonly Submission[]): readonly MessageQueue[] {
    const tight: MessageQueue[] = [];
    let bytes = 0;
    for (const { content } of sends) bytes += content.payload.length + content.properties.length;
    let last: string | null = null;
    for (const { content } of sends)
      if (content.address !== last)
        this.#state.router.findTight((last = content.address), sends.length, bytes, tight);
    return tight;
  }

  #removalsOf(op: Op): readonly (readonly [MessageQueue | undefined, readonly number[]])[] {
    const { sessions, registry, branches } = this.#state;
    if (op.type === 'settle') return [[sessions.get(op.clientId)?.queue, op.numbers]];
    if (op.type === 'settleShared') return [[registry.at(op.group)?.messages, op.numbers]];
    const lists = (op.type === 'transact' ? op : branches.committedBy(op))?.settles ?? [];
    return lists.map(({ queue, numbers }) => [registry.at(queue)?.messages, numbers]);
  }

  /**
   * If all messages go to the same many queues, it fills a few at a time, which then stay in the CPU's cache. Each queue
   * gets the same messages in the same order either way.
   */
  #fanOut(routes: readonly Route[]): void {
    const { router } = this.#state;
    const { sessions = [], queues = [] } = routes[0]?.recipients ?? {};
    const count = Math.max(sessions.length, queues.length);
    const isUniform = ({ recipients }: Route): boolean =>
      recipients.queues === queues && recipients.undecided === undefined;
    if (count <= QUEUES_AT_A_TIME || router.observer !== null || !routes.every(isUniform)) {
      for (const { message, recipients } of routes) router.fanOut(message, recipients, null);
      return;
    }
    for (let at = 0; at < count; at += QUEUES_AT_A_TIME) {
      const end = at + QUEUES_AT_A_TIME;
      const some = { sessions: sessions.slice(at, end), queues: queues.slice(at, end) };
      for (const { message } of routes) router.fanOut(message, some, null);
    }
  }

  /**
   * Returns true if the declared queue has all these messages. `space` then counts them as removed. A message that a full
   * queue has dropped does not matter: no other consumer can get it, and the consumer of a queue that stays full could
   * never commit. A dead letter that is missing may have been returned to its queue.
   */
  #areQueued({ queue, numbers }: QueuedNumbers, space: PlannedSpace | null): boolean {
    const found = this.#state.registry.at(queue);
    if (!found?.declared) return false;
    const mayDrop = found.bounds.whenFull === 'dropOldest' && !found.hasDeadLetters;
    for (const number of numbers) {
      const queued = found.messages.get(number);
      if (queued !== null) space?.remove(found.messages, queuedBytes(queued));
      else if (!mayDrop) return false;
    }
    return true;
  }

  /** Returns why waiting for space would not help the message; null if it may. */
  #whyNever(message: Message): Rejection | null {
    const { address } = message;
    if (this.#queues.isMissing(address)) return rejected('unknown', message);
    if (this.#state.router.isRouteTooLong(address)) return rejected('selectors', message);
    // With QoS 0 no sender is told, so the queue drops and counts it.
    return message.qos > 0 && this.#queues.isTooLarge(message, message.bytes)
      ? rejected('tooLarge', message)
      : null;
  }
}

const rejected = (why: Rejection['why'], { address }: Pick<Message, 'address'>): Rejection => ({
  type: 'rejected',
  why,
  address,
});
