/**
 * Records what the broker could not read from its store. Readers leave such messages out. A committed operation can't
 * wait for them, so it gets a placeholder, and the state may then differ from that of the other server.
 * Source: PROTOCOL.md §2 Repair.
 */
import { damageIn, type Damage } from '../../../base/index.ts';
import { Message, NO_PROPERTIES, type OpId, type MessageTimes } from '../operations/message.ts';

/**
 * How the state compares with one that a whole store derives from the same journal. `estimated`: it has the same
 * messages, but a queue counts too many bytes. `diverged`: the same entry may have another effect here.
 */
export const ACCURACIES = ['exact', 'estimated', 'diverged'] as const;
export type Accuracy = (typeof ACCURACIES)[number];

export const NO_TIMES: MessageTimes = { expiresAt: null, deliverAt: null };

export class StateDamage {
  /** It must not change the state. */
  onFound: ((damage: Damage) => void) | null = null;
  /** The keys of the pages that their queues leave out, in hexadecimal. */
  readonly pages = new Set<string>();
  accuracy: Accuracy = 'exact';
  /** Counts how often an operation may have had another effect than with a whole store. */
  divergences = 0;
  /** True while a committed entry is being applied. */
  isApplying = false;

  /**
   * Reports the error of a read, and returns the key whose value is damaged. If the structure is damaged, that is `sought`.
   * Throws any other error again.
   */
  keyIn(error: unknown, sought: Buffer): Buffer {
    const damage = damageIn(error);
    this.onFound?.(damage);
    if (damage.key !== null) return Buffer.from(damage.key, 'hex');
    this.onFound?.({ ...damage, key: sought.toString('hex') });
    return sought;
  }

  lowerAccuracy(to: Exclude<Accuracy, 'exact'>): void {
    if (this.accuracy !== 'diverged') this.accuracy = to;
    if (to === 'diverged') this.divergences += 1;
  }

  /** Returns an empty message for an operation that moves a damaged one, so that all later messages keep their numbers. */
  placeholder(opId: OpId): Message {
    this.lowerAccuracy('diverged');
    return new Message(opId, {
      address: '$damaged',
      payload: new Uint8Array(0),
      qos: 1,
      isRetained: false,
      properties: NO_PROPERTIES,
      expiresAt: null,
    });
  }
}
