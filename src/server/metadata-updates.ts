/**
 * Updates the metadata that both servers store. Updates of one key run one after the other, so that two operators at
 * the same time don't undo each other's changes.
 */
import type { ApiRefusal } from '../admin/index.ts';
import type { ReplicatedMetadata } from '../runtime/metadata/index.ts';
import { withCommitTimeout, unconfirmedResult, type CommitDeps } from './commit-timeout.ts';

export class MetadataUpdates {
  readonly #metadata: Pick<ReplicatedMetadata, 'write'>;
  readonly #deps: CommitDeps;
  readonly #last = new Map<string, Promise<unknown>>();

  constructor(metadata: Pick<ReplicatedMetadata, 'write'>, deps: CommitDeps) {
    this.#metadata = metadata;
    this.#deps = deps;
  }

  /** Runs `change`, which reads and writes the value, after every earlier one for that key. */
  serialised<T>(key: string, change: () => Promise<T>): Promise<T> {
    const changed = (this.#last.get(key) ?? Promise.resolve()).then(change);
    this.#last.set(
      key,
      changed.catch(() => undefined),
    );
    return changed;
  }

  /** Returns null when both servers have stored the text. `forMs`: see `ReplicatedMetadata`. */
  async write(key: string, text: string, forMs: number | null = null): Promise<ApiRefusal | null> {
    const written = new Promise<void>((done) => this.#metadata.write(key, text, forMs, done));
    return (await withCommitTimeout(this.#deps, written)) === 'unconfirmed' ? unconfirmedResult() : null;
  }
}
