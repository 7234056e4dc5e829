/** Checks regularly whether the repositories that services require are complete on this server. */
import type { Cancel, Clock } from '../../../base/index.ts';
import type { ServiceDefinitions } from '../core/index.ts';
import type { Repositories } from '../../repositories/runtime/index.ts';

const POLL_MS = 500;

export type RequiredRepositoriesDeps = Readonly<{
  repositories: Pick<Repositories, 'completeGeneration'>;
  clock: Clock;
}>;

export class RequiredRepositories {
  #services: ServiceDefinitions = {};
  readonly #repositoryNames: readonly string[];
  readonly #repositories: Pick<Repositories, 'completeGeneration'>;
  readonly #clock: Clock;
  /** Repositories that are complete on this server, with their generations. */
  readonly #complete = new Map<string, number>();
  #next: Cancel | null = null;
  #isPolling = false;
  #isClosed = false;

  /** `repositoryNames`: the repositories with which this server has started. */
  constructor(repositoryNames: readonly string[], { repositories, clock }: RequiredRepositoriesDeps) {
    this.#repositoryNames = repositoryNames;
    this.#repositories = repositories;
    this.#clock = clock;
  }

  setServices(services: ServiceDefinitions): void {
    this.#services = services;
    if (this.#isPolling || this.#needed.size === 0) return;
    this.#isPolling = true;
    void this.#poll();
  }

  /** Returns what the service is missing; null if it has everything that it needs. */
  unmetNeedOf(service: string): string | null {
    const missing = this.#needs(service).find((name) => !this.#complete.has(name));
    if (missing === undefined) return null;
    return this.#repositoryNames.includes(missing)
      ? `the repository ${missing} is not complete on this server yet`
      : `the repository ${missing} is new, and needs a restart of this server`;
  }

  /**
   * Returns the generations of the files that the service needs, for example `scripts 12`, if it must restart for new
   * ones. Null if it must not, or if some files are still missing.
   */
  watchedGenerationsOf(service: string): string | null {
    const { whenChanged } = this.#services[service] ?? { whenChanged: 'nothing' };
    if (whenChanged === 'nothing' || this.unmetNeedOf(service) !== null) return null;
    return this.#needs(service)
      .map((name) => `${name} ${this.#complete.get(name) ?? 0}`)
      .join(', ');
  }

  close(): void {
    this.#isClosed = true;
    this.#next?.();
  }

  /** Returns the repositories in `needs`. The other names there are services. */
  #needs(service: string): readonly string[] {
    const isRepository = (name: string): boolean =>
      this.#repositoryNames.includes(name) || !Object.hasOwn(this.#services, name);
    return this.#services[service]?.needs.filter(isRepository) ?? [];
  }

  get #needed(): ReadonlySet<string> {
    return new Set(Object.keys(this.#services).flatMap((service) => this.#needs(service)));
  }

  async #poll(): Promise<void> {
    const needed = this.#needed;
    for (const name of this.#repositoryNames) {
      const generation = needed.has(name) ? await this.#repositories.completeGeneration(name) : null;
      if (generation === null) this.#complete.delete(name);
      else this.#complete.set(name, generation);
    }
    if (!this.#isClosed) this.#next = this.#clock.after(POLL_MS, () => void this.#poll());
  }
}
