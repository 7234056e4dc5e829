/** All repositories of a server, and its handlers for the other server's requests about them. */
import type { PeerQuestions } from '../../ports/index.ts';
import { sentFiles } from './file-stream.ts';
import { givingWay, type Frames } from './giving-way.ts';
import type { AsidePlace, Repository } from './repository.ts';
import { SUBJECTS, type ChangedThere, type Offer, type RepositoryView } from './surroundings.ts';
import type { Role } from './turn.ts';

export class Repositories {
  readonly #all: ReadonlyMap<string, Repository>;

  /** `questions`: a server registers these subjects only if it has repositories. */
  constructor(
    all: ReadonlyMap<string, Repository>,
    questions: Pick<PeerQuestions, 'answer'>,
    frames: Frames,
  ) {
    this.#all = all;
    if (all.size === 0) return;
    // The casts are safe, because these requests come from the same program on the other server.
    questions.answer(SUBJECTS.offer, async (question) => {
      const offer = question as Offer;
      return this.#named(offer.repository).take(offer);
    });
    questions.answer(SUBJECTS.list, async (question) => {
      const { repository, hash } = question as { repository: string; hash: string };
      const bytes = await this.#named(repository).list(hash);
      if (bytes === null) throw new Error('this server does not have that list');
      return givingWay(bytes, frames);
    });
    questions.answer(SUBJECTS.files, async (question) => {
      const { repository, hashes } = question as { repository: string; hashes: readonly string[] };
      return givingWay(sentFiles(this.#named(repository).contents(hashes)), frames);
    });
    questions.answer(SUBJECTS.changed, async (question) => {
      const { repository, files } = question as ChangedThere;
      this.#named(repository).sayChangedThere(files);
      return null;
    });
    questions.answer(SUBJECTS.look, async (question) => {
      this.#named((question as { repository: string }).repository).wake();
      return null;
    });
    questions.answer(SUBJECTS.aside, async (question) => {
      const { repository, ...place } = question as AsidePlace & { repository: string };
      return givingWay((await this.#named(repository).readAside(place)).bytes, frames);
    });
  }

  get names(): readonly string[] {
    return [...this.#all.keys()];
  }

  get views(): readonly RepositoryView[] {
    return [...this.#all.values()].map(({ view }) => view);
  }

  /** Null if the profile has no such repository. */
  get(name: string): Repository | null {
    return this.#all.get(name) ?? null;
  }

  /**
   * The current generation if this directory had all of it, or 0 if there is none yet. Null if a service that
   * needs it can't start here.
   */
  wholeGeneration(name: string): Promise<number | null> {
    return this.#all.get(name)?.wholeGeneration() ?? Promise.resolve(null);
  }

  /** Called after every step of the pair. */
  see(role: Role, peer: string | null): void {
    for (const repository of this.#all.values()) repository.see(role, peer);
  }

  async close(): Promise<void> {
    await Promise.all([...this.#all.values()].map((repository) => repository.close()));
  }

  #named(name: string): Repository {
    const found = this.#all.get(name);
    if (found === undefined) throw new Error(`the profile of this server has no repository ${name}`);
    return found;
  }
}
