/**
 * Remembers up to when the sessions with a mark have ended: one whose operator has signed out, or all with a
 * `directoryMark`, which returns if the account is enabled again. The active server writes a note for each mark, also on
 * behalf of the standby. Each server also keeps the marks in a file: no server may be active, and one that has just
 * started may not have the latest notes.
 */
import { join } from 'node:path';
import * as z from 'zod';
import type { Cancel, Clock } from '../../base/index.ts';
import { withTimeout, type PeerRpc } from '../../ports/index.ts';
import type { ReplicatedMetadata } from '../../runtime/metadata/index.ts';
import { openKeptFile, type KeptFile } from './kept-file.ts';

const SUBJECT = 'ended-sessions';
/** The last release writes notes with this name too, for the standby. */
const NOTES = 'ldap/ended/';
const RETRY_MS = 2_000;
/** Longer than any session. */
const KEPT_MS = 86_400_000;
const endSchema = z.tuple([z.string().regex(/^\w+$/), z.number()]);
type Ends = z.infer<typeof endSchema>[];

export const openEndedSessionsFile = (directory: string): KeptFile<Ends> =>
  openKeptFile(join(directory, 'ended-sessions.json'), z.array(endSchema));

type Deps = Readonly<{
  metadata: Pick<ReplicatedMetadata, 'read' | 'write'>;
  rpc: Pick<PeerRpc, 'handle' | 'request'>;
  isActive: () => boolean;
  file: KeptFile<Ends>;
  /** Returns the pair time. */
  time: () => number;
  clock: Clock;
}>;

export class EndedSessions {
  readonly #deps: Deps;
  /** The times that this server has been told, by mark. */
  readonly #ends: Map<string, number>;
  #cancelRetry: Cancel | null = null;

  /** Must be called before the pair starts. */
  constructor(deps: Deps) {
    this.#deps = deps;
    this.#ends = new Map(deps.file.initial);
    if (this.#ends.size > 0) this.#retryLater();
    deps.rpc.handle(SUBJECT, (body) => this.end(...endSchema.parse(body)));
  }

  /** `startedAt`: pair time. */
  has(mark: string, startedAt: number): boolean {
    return startedAt <= Math.max(this.#noted(mark), this.#ends.get(mark) ?? -1);
  }

  /** Ends the sessions that have started up to this time. Fulfils when both servers know it, or one is not responding. */
  async end(mark: string, at: number): Promise<void> {
    if (this.has(mark, at)) return;
    this.#ends.set(mark, at);
    const saved = this.#deps.file.save([...this.#ends]);
    await withTimeout(this.#deps.clock, RETRY_MS, Promise.all([saved, this.#replicate(mark, at)]));
  }

  close(): void {
    this.#cancelRetry?.();
  }

  #noted(mark: string): number {
    return Number(this.#deps.metadata.read(NOTES + mark) ?? -1);
  }

  #replicate(mark: string, at: number): Promise<unknown> {
    const { metadata, rpc, isActive } = this.#deps;
    if (isActive()) metadata.write(NOTES + mark, String(at), KEPT_MS, () => undefined);
    this.#retryLater();
    return rpc.request(SUBJECT, [mark, at]);
  }

  #retryLater(): void {
    this.#cancelRetry ??= this.#deps.clock.after(RETRY_MS, () => this.#retry());
  }

  #retry(): void {
    const { file, time } = this.#deps;
    const { size } = this.#ends;
    this.#cancelRetry = null;
    for (const [mark, at] of this.#ends)
      if (time() - at > KEPT_MS) this.#ends.delete(mark);
      else if (this.#noted(mark) < at) void this.#replicate(mark, at);
    if (this.#ends.size < size) void file.save([...this.#ends]);
  }
}
