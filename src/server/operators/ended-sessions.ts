/**
 * Remembers up to when the sessions with a `directoryMark` have ended, because the same mark returns if the account is
 * enabled again. The active server writes a note for each mark, also on behalf of the standby.
 */
import * as z from 'zod';
import type { Cancel, Clock } from '../../base/index.ts';
import type { PeerRpc } from '../../ports/index.ts';
import type { ReplicatedMetadata } from '../../runtime/metadata/index.ts';

const SUBJECT = 'ended-sessions';
const NOTES = 'ldap/ended/';
const RETRY_MS = 2_000;
/** Longer than any session. */
const KEPT_MS = 86_400_000;
const endSchema = z.tuple([z.string().regex(/^\w+$/), z.number()]);

type Deps = Readonly<{
  metadata: Pick<ReplicatedMetadata, 'read' | 'write'>;
  rpc: Pick<PeerRpc, 'handle' | 'request'>;
  isActive: () => boolean;
  clock: Pick<Clock, 'after'>;
}>;

export class EndedSessions {
  readonly #deps: Deps;
  /** The times that no note has yet, by mark. */
  readonly #unreplicated = new Map<string, number>();
  #cancelRetry: Cancel | null = null;

  /** Must be called before the pair starts. */
  constructor(deps: Deps) {
    this.#deps = deps;
    deps.rpc.handle(SUBJECT, async (body) => this.end(...endSchema.parse(body)));
  }

  /** `startedAt`: pair time. */
  has(mark: string, startedAt: number): boolean {
    return startedAt <= Math.max(this.#noted(mark), this.#unreplicated.get(mark) ?? -1);
  }

  /** Ends the sessions that have started up to this time. */
  end(mark: string, at: number): void {
    if (this.has(mark, at)) return;
    this.#unreplicated.set(mark, at);
    this.#replicate(mark, at);
  }

  close(): void {
    this.#cancelRetry?.();
  }

  #noted(mark: string): number {
    return Number(this.#deps.metadata.read(NOTES + mark) ?? -1);
  }

  #replicate(mark: string, at: number): void {
    const { metadata, rpc, isActive, clock } = this.#deps;
    if (isActive()) metadata.write(NOTES + mark, String(at), KEPT_MS, () => undefined);
    else void rpc.request(SUBJECT, [mark, at]);
    this.#cancelRetry ??= clock.after(RETRY_MS, () => this.#retry());
  }

  #retry(): void {
    this.#cancelRetry = null;
    for (const [mark, at] of this.#unreplicated)
      if (this.#noted(mark) >= at) this.#unreplicated.delete(mark);
      else this.#replicate(mark, at);
  }
}
