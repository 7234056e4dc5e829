/** Checks regularly whether the repositories that services require are complete on this server. */
import type { Cancel, Clock } from '../../base/index.ts';
import type { Services } from '../../core/services/index.ts';
import type { Repositories } from '../../runtime/repositories/index.ts';

const LOOK_MS = 500;

export type NeededFoldersParts = Readonly<{
  repositories: Pick<Repositories, 'wholeGeneration'>;
  clock: Clock;
}>;

export class NeededFolders {
  readonly #needs: (service: string) => readonly string[];
  readonly #services: Services;
  readonly #repositories: Pick<Repositories, 'wholeGeneration'>;
  readonly #clock: Clock;
  /** Repositories that are complete on this server, with their generations. */
  readonly #whole = new Map<string, number>();
  #next: Cancel | null = null;
  #isClosed = false;

  /** `folders`: names of the repositories in the profile. Everything else that a service needs is another service. */
  constructor(services: Services, folders: readonly string[], { repositories, clock }: NeededFoldersParts) {
    this.#needs = (service) => services[service]?.needs.filter((name) => folders.includes(name)) ?? [];
    this.#services = services;
    this.#repositories = repositories;
    this.#clock = clock;
    const needed = new Set(Object.keys(services).flatMap(this.#needs));
    if (needed.size > 0) void this.#look(needed);
  }

  /** Returns what the service is missing; null if it has everything that it needs. */
  lackOf(service: string): string | null {
    const missing = this.#needs(service).find((name) => !this.#whole.has(name));
    return missing === undefined ? null : `the repository ${missing} is not complete on this server yet`;
  }

  /**
   * Returns the generations of the files that the service needs, for example `scripts 12`, if it must restart for new
   * ones. Null if it must not, or if some files are still missing.
   */
  heededBy(service: string): string | null {
    const { whenChanged } = this.#services[service] ?? { whenChanged: 'nothing' };
    if (whenChanged === 'nothing' || this.lackOf(service) !== null) return null;
    return this.#needs(service)
      .map((name) => `${name} ${this.#whole.get(name) ?? 0}`)
      .join(', ');
  }

  close(): void {
    this.#isClosed = true;
    this.#next?.();
  }

  async #look(needed: ReadonlySet<string>): Promise<void> {
    for (const name of needed) {
      const generation = await this.#repositories.wholeGeneration(name);
      if (generation === null) this.#whole.delete(name);
      else this.#whole.set(name, generation);
    }
    if (!this.#isClosed) this.#next = this.#clock.after(LOOK_MS, () => void this.#look(needed));
  }
}
