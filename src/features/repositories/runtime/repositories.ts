/** All repositories of a server, and its handlers for the other server's requests about them. */
import type { PeerRpc } from '../../../ports/index.ts';
import type { RepositoryView } from '../../../reports/index.ts';
import { encodeFiles } from './file-stream.ts';
import { throttleTransfer, type FrameBacklog } from './transfer-throttle.ts';
import type { AsideFileRef, RepositoryFileSync } from './repository-file-sync.ts';
import { REPOSITORY_SUBJECTS, type StandbyChanges, type SyncOffer } from './repository-context.ts';
import type { RepositoryRole } from './role-task.ts';

export class Repositories {
  readonly #all: ReadonlyMap<string, RepositoryFileSync>;

  /** `rpc`: a server registers these subjects only if it has repositories. */
  constructor(
    all: ReadonlyMap<string, RepositoryFileSync>,
    rpc: Pick<PeerRpc, 'handle'>,
    frames: FrameBacklog,
  ) {
    this.#all = all;
    if (all.size === 0) return;
    // The casts are safe, because these requests come from the same program on the other server.
    rpc.handle(REPOSITORY_SUBJECTS.offer, async (request) => {
      const offer = request as SyncOffer;
      return this.#named(offer.repository).onOffer(offer);
    });
    rpc.handle(REPOSITORY_SUBJECTS.list, async (request) => {
      const { repository, hash } = request as { repository: string; hash: string };
      const bytes = await this.#named(repository).list(hash);
      if (bytes === null) throw new Error('this server does not have that list');
      return throttleTransfer(bytes, frames);
    });
    rpc.handle(REPOSITORY_SUBJECTS.files, async (request) => {
      const { repository, hashes } = request as { repository: string; hashes: readonly string[] };
      return throttleTransfer(encodeFiles(this.#named(repository).contents(hashes)), frames);
    });
    rpc.handle(REPOSITORY_SUBJECTS.changed, async (request) => {
      const { repository, files } = request as StandbyChanges;
      this.#named(repository).logStandbyChanges(files);
      return null;
    });
    rpc.handle(REPOSITORY_SUBJECTS.look, async (request) => {
      this.#named((request as { repository: string }).repository).wake();
      return null;
    });
    rpc.handle(REPOSITORY_SUBJECTS.aside, async (request) => {
      const { repository, ...file } = request as AsideFileRef & { repository: string };
      return throttleTransfer((await this.#named(repository).readAside(file)).bytes, frames);
    });
  }

  get names(): readonly string[] {
    return [...this.#all.keys()];
  }

  get views(): readonly RepositoryView[] {
    return [...this.#all.values()].map(({ view }) => view);
  }

  /** Null if the profile has no such repository. */
  get(name: string): RepositoryFileSync | null {
    return this.#all.get(name) ?? null;
  }

  /**
   * The current generation if this directory had all of it, or 0 if there is none yet. Null if a service that
   * needs it can't start here.
   */
  completeGeneration(name: string): Promise<number | null> {
    return this.#all.get(name)?.completeGeneration() ?? Promise.resolve(null);
  }

  /** Called after every step of the pair. */
  update(role: RepositoryRole, peer: string | null): void {
    for (const repository of this.#all.values()) repository.update(role, peer);
  }

  async close(): Promise<void> {
    await Promise.all([...this.#all.values()].map((repository) => repository.close()));
  }

  #named(name: string): RepositoryFileSync {
    const found = this.#all.get(name);
    if (found === undefined) throw new Error(`the profile of this server has no repository ${name}`);
    return found;
  }
}
