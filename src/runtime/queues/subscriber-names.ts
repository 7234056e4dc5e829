/**
 * Remembers the name under which a STOMP client last asked for a global subscription. Earlier releases stored some under their
 * `id` although they had another name. Only the lack of this note tells them from those that have no other name.
 */
import type { ReplicatedMetadata } from '../metadata/index.ts';

type Notes = Pick<ReplicatedMetadata, 'read' | 'write'>;

const noteOf = (queue: string): string => `subscriber/${queue}`;

export const subscriberNameOf = (notes: Notes, queue: string): string | null => notes.read(noteOf(queue));

/** `name`: null if the subscription has ended. */
export function setSubscriberName(notes: Notes, queue: string, name: string | null): void {
  if (name !== null || subscriberNameOf(notes, queue) !== null)
    notes.write(noteOf(queue), name ?? '', null, () => undefined);
}
