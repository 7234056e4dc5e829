/**
 * Receives the messages of a producer that is another pair's forward, and commits its position with them. A position
 * stands for all earlier messages. So after a refusal, later messages are released until the sender has handled it.
 * Source: docs/features/queue-forwards.md.
 */
import { textHash } from '../../../base/index.ts';
import {
  amqpText,
  FORWARD_LINK,
  FORWARD_TEXT_MAX,
  forwardAnnotationOf,
  RELEASED,
  type IncomingDelivery,
  type IncomingLink,
  type LinkAnswer,
} from '../../../core/amqp/index.ts';
import type { Sender, Submission } from '../../../core/broker/index.ts';
import { withDelay, withStoredHops } from '../../../core/translation/index.ts';
import type { IntakeMessage, IntakeObstacle, IntakeSource, PositionKey } from '../intake.ts';
import { DISK_FULL, overLimit, Refusal, refusal, submitRefusal } from '../jms/errors.ts';
import { errorOf } from './conditions.ts';
import type { LinkHost } from './link-host.ts';

/** A forward gets this many times `amqp.credit`, because it carries the messages of many producers over a long line. */
export const FORWARD_CREDIT_FACTOR = 4;
/** For this long, a message waits here for space. Then the sender learns the reason, and the memory is freed. */
const FULL_MS = 500;

const NO_POSITION = new Refusal(
  'LS_AMQP_UNEXPECTED',
  'illegalState',
  `a message on a link with the capability ${FORWARD_LINK.capability} needs a position, and can't be in a transaction`,
);

type Forwarded = IntakeMessage & Readonly<{ delivery: IncomingDelivery }>;
type Settle = (delivery: IncomingDelivery, refused: Refusal | null) => void;

/** Returns null unless the link asks for a position. `address`: that of its destination; empty if it has none. */
export function positionKeyOf(
  { attach }: IncomingLink,
  { owner }: LinkHost,
  address: string,
): PositionKey | null {
  if (!attach.desired.includes(FORWARD_LINK.capability)) return null;
  const sender = amqpText(attach.properties.get(FORWARD_LINK.sender));
  if (sender === null || sender.length > FORWARD_TEXT_MAX) return null;
  return { user: owner.user, name: `${textHash(address)} ${sender}` };
}

export class ForwardedMessages implements IntakeSource<Forwarded> {
  readonly waiting: Forwarded[] = [];
  readonly positionKey: PositionKey;
  readonly #link: IncomingLink;
  readonly #host: LinkHost;
  readonly #settle: Settle;
  #hasRefused = false;
  #refuseAt: number | null = null;

  constructor(link: IncomingLink, host: LinkHost, key: PositionKey, settle: Settle) {
    this.positionKey = key;
    this.#link = link;
    this.#host = host;
    this.#settle = settle;
  }

  get sender(): Sender {
    return this.#host.sender;
  }

  /** Ends the sender's earlier link. `answer` gets the fields for the attach when that link's messages are committed. */
  open(answer: (fields: LinkAnswer) => void): void {
    this.#host.context.intake().claimPosition(this, this.positionKey, (position) => {
      answer({
        offered: [FORWARD_LINK.capability],
        properties: new Map([[FORWARD_LINK.position, position]]),
      });
      this.#host.answered();
    });
  }

  /** `read` is called only if the message is of use. */
  receive(delivery: IncomingDelivery, read: () => Submission | Refusal): void {
    const { context, budget } = this.#host;
    const annotation = forwardAnnotationOf(delivery.payload);
    if (annotation === null || delivery.transactionId !== null) return this.#refuse(delivery, NO_POSITION);
    if (annotation.isFirst) this.#hasRefused = false;
    if (this.#hasRefused) return this.#link.settle(delivery, RELEASED);
    const submission = read();
    if (submission instanceof Refusal) return this.#refuse(delivery, submission);
    const limit = budget.take(delivery.payload.length);
    if (limit !== null)
      return this.#refuse(delivery, overLimit(`too many messages wait for their commit: ${limit}`));
    const content = withDelay(
      withStoredHops(submission.content, annotation.hops),
      context.pairClock.now(),
      annotation.delayMs,
    );
    this.waiting.push({ content, position: annotation.position, delivery });
    context.intake().schedule(this);
  }

  stored(messages: readonly Forwarded[]): void {
    this.#refuseAt = null;
    this.#free(messages);
    for (const { delivery } of messages) this.#settle(delivery, null);
  }

  blocked({ delivery, content: { address } }: Forwarded, why: IntakeObstacle): number {
    const now = this.#host.context.clock.now();
    this.#refuseAt ??= now + FULL_MS;
    if (why === 'full' && now < this.#refuseAt) return this.#refuseAt;
    this.#refuseAt = null;
    const messages = this.waiting.splice(0);
    this.#free(messages);
    this.#refuse(
      delivery,
      why === 'diskFull' ? DISK_FULL : submitRefusal({ type: 'rejected', why, address }),
    );
    for (const later of messages.slice(1)) this.#link.settle(later.delivery, RELEASED);
    return now;
  }

  replaced(): void {
    this.#link.close(errorOf(refusal('LS_AMQP_STOLEN', 'replaced', this.#link.attach.name)));
  }

  /** The link has ended. */
  end(): void {
    this.#free(this.waiting.splice(0));
    this.#host.context.intake().releasePosition(this, this.positionKey);
  }

  #refuse(delivery: IncomingDelivery, refused: Refusal): void {
    this.#hasRefused = true;
    this.#settle(delivery, refused);
  }

  #free(messages: readonly Forwarded[]): void {
    for (const { delivery } of messages) this.#host.budget.giveBack(delivery.payload.length);
  }
}
