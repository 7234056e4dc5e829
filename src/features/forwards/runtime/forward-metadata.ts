/** The metadata of a forward, which both servers store. */
import type { ReplicatedMetadata } from '../../../runtime/metadata/index.ts';

type ForwardPause = Readonly<{ by: string; why: string; at: number }>;

export type StoredForwardState = Readonly<{
  /** The epoch in which a server of this pair was last connected to the other system; 0: never. */
  epoch: number;
  pause: ForwardPause | null;
  /** True if the retained messages that are older than the forward were sent. */
  isFilled: boolean;
  /** What the session at the other broker has subscribed to; null if that is not known. */
  subscribed: string | null;
  /** The session of the last connection, and earlier ones: see `mqtt/remote-sessions.ts`. */
  session: string;
  leftSessions: readonly string[];
  /** The space that fetched messages are waiting for: see `amqp/fetch-space.ts`. */
  awaited?: Readonly<{ queue: string; bytes: number }> | undefined;
}>;

const INITIAL_STATE: StoredForwardState = {
  epoch: 0,
  pause: null,
  isFilled: false,
  subscribed: null,
  session: '',
  leftSessions: [],
};

/** The metadata entry that records how far a database has confirmed. */
export const confirmedPositionKey = (forward: string): string => `forward/${forward}/confirmed`;

/** Used by one active server. The other one may change everything later. */
export class ForwardMetadata {
  readonly #metadata: Pick<ReplicatedMetadata, 'read' | 'write'>;
  readonly #key: string;
  readonly #forward: string;
  /** What this server has changed. Some of it may not be committed yet. */
  #changed: Partial<StoredForwardState> = {};

  constructor(metadata: Pick<ReplicatedMetadata, 'read' | 'write'>, name: string) {
    this.#metadata = metadata;
    this.#key = `forward/${name}`;
    this.#forward = name;
  }

  /** What both servers have. */
  get content(): StoredForwardState {
    try {
      // Written by `update`, perhaps of another release.
      return {
        ...INITIAL_STATE,
        ...(JSON.parse(this.#metadata.read(this.#key) ?? '{}') as Partial<StoredForwardState>),
      };
    } catch {
      return INITIAL_STATE;
    }
  }

  /** Fulfils when both servers have stored it. */
  update(changes: Partial<StoredForwardState>): Promise<void> {
    this.#changed = { ...this.#changed, ...changes };
    const text = JSON.stringify({ ...this.content, ...this.#changed });
    return new Promise((resolve) => this.#metadata.write(this.#key, text, null, resolve));
  }

  delete(): void {
    this.#changed = {};
    for (const key of [this.#key, confirmedPositionKey(this.#forward)])
      this.#metadata.write(key, '', null, () => undefined);
  }
}
