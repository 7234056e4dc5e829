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
  readonly #needs: (service: string) => readonly string[];
  readonly #services: ServiceDefinitions;
  readonly #repositories: Pick<Repositories, 'completeGeneration'>;
  readonly #clock: Clock;
  /** Repositories that are complete on this server, with their generations. */
  readonly #complete = new Map<string, number>();
  #next: Cancel | null = null;
  #isClosed = false;

  /** `repositoryNames`: names of the repositories in the profile. Everything else that a service needs is another service. */
  constructor(
    services: ServiceDefinitions,
    repositoryNames: readonly string[],
    { repositories, clock }: RequiredRepositoriesDeps,
  ) {
    this.#needs = (service) =>
      services[service]?.needs.filter((name) => repositoryNames.includes(name)) ?? [];
    this.#services = services;
    this.#repositories = repositories;
    this.#clock = clock;
    const needed = new Set(Object.keys(services).flatMap(this.#needs));
    if (needed.size > 0) void this.#poll(needed);
  }

  /** Returns what the service is missing; null if it has everything that it needs. */
  unmetNeedOf(service: string): string | null {
    const missing = this.#needs(service).find((name) => !this.#complete.has(name));
    return missing === undefined ? null : `the repository ${missing} is not complete on this server yet`;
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

  async #poll(needed: ReadonlySet<string>): Promise<void> {
    for (const name of needed) {
      const generation = await this.#repositories.completeGeneration(name);
      if (generation === null) this.#complete.delete(name);
      else this.#complete.set(name, generation);
    }
    if (!this.#isClosed) this.#next = this.#clock.after(POLL_MS, () => void this.#poll(needed));
  }
}
