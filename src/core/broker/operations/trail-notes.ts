/** What a trail says, beyond the operations of its entry. */
import type { OpId } from './message.ts';

/** Their order is part of the trail's encoding, here and below. */
export const ACTOR_KINDS = ['client', 'operator', 'forward', 'server'] as const;

/** Who has sent, received or removed a message. A text that does not apply is empty. */
export type Actor = Readonly<{
  kind: (typeof ACTOR_KINDS)[number];
  name: string;
  user: string;
  address: string;
  protocol: string;
}>;

/** Creates its actor only when a trail asks for it, and then always returns the same object. */
export type HasActor = Readonly<{ actor?: Actor | undefined }>;

export const namedActor = (kind: Actor['kind'], name: string): Actor => ({
  kind,
  name,
  user: '',
  address: '',
  protocol: '',
});

/**
 * `taken`: it is removed for a consumer that does not acknowledge. `released`: it is back in its queue. `retried`,
 * `rolledBack`: it stays with its consumer, which tries it again.
 */
export const NOTE_KINDS = [
  'delivered',
  'taken',
  'acknowledged',
  'released',
  'rejected',
  'retried',
  'rolledBack',
  'expired',
  'dropped',
  'forwarded',
] as const;
export type NoteKind = (typeof NOTE_KINDS)[number];

/** What has happened to `count` messages of the queue with this op ID, from `number` on. `at`: on the active server's clock. */
export type Note = Readonly<{
  kind: NoteKind;
  at: number;
  queue: OpId;
  number: number;
  count: number;
  actor: Actor | null;
  why: string;
}>;

export const ORIGIN_KINDS = ['move', 'copy', 'deadLetter'] as const;

/** The message from which another one was made: its op ID, and its place. */
export type Origin = Readonly<{
  how: (typeof ORIGIN_KINDS)[number];
  message: OpId;
  queue: OpId;
  number: number;
}>;

export type OpNote = Readonly<{ actor: Actor | null; origin?: Origin | undefined }>;

export type EntryTrail = Readonly<{
  at: number;
  /** False if it has only the time. */
  hasNotes: boolean;
  notes: readonly Note[];
  /** By the operation's position in the entry. */
  ops: readonly (OpNote | undefined)[];
  /** Number of notes that are missing. */
  lost: number;
  /** Patterns for the client IDs of MQTT sessions that have no notes. */
  excluded: readonly string[];
}>;

export const DROPPED_BECAUSE = {
  full: 'the queue was full',
  disk: 'the queue had reached its share of the disk',
  age: 'it was older than its forward allows',
  unfit: 'it was larger than its client accepts, or not meant for it',
} as const;
