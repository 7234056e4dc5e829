/**
 * The setup for the long tests of services: services that keep logs, a registry, and members that run
 * them.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import { TestService, overlaps, type ServiceRun } from '../support/processes/test-service.ts';
import { Members } from '../support/processes/members.ts';
import { SECRET, type PairUnderTest } from '../support/processes/pair.ts';

/**
 * Returns the start of a member's section `registry` for this pair, which may start later. `host`: its
 * address for members.
 */
export async function pairRegistry(pair: PairUnderTest, host = '127.0.0.1'): Promise<string> {
  const file = join(pair.home, 'registry-password');
  await writeFile(file, `${SECRET}\n`);
  const { primary, secondary } = pair.ports;
  return `url: "${host}:${primary.admin}, ${host}:${secondary.admin}", passwordFile: ${file}`;
}

export const databaseRegistry = ({ url }: Readonly<{ url: string }>): string =>
  `kind: postgres, url: "${url}"`;

export class ServiceSite {
  readonly members: Members;
  readonly testServices: ReadonlyMap<string, TestService>;
  readonly #pair: PairUnderTest;

  private constructor(pair: PairUnderTest, members: Members, testServices: ReadonlyMap<string, TestService>) {
    this.#pair = pair;
    this.members = members;
    this.testServices = testServices;
  }

  /** Resolves when every member and every service is running. `registry`: that section, in one line. */
  static async of(
    pair: PairUnderTest,
    names: readonly string[],
    services: readonly string[],
    registry: string,
    inside?: (name: string) => readonly string[],
  ): Promise<ServiceSite> {
    const testServices = new Map<string, TestService>();
    for (const name of services) testServices.set(name, await TestService.open(pair, name));
    const lines = [...testServices].map(
      ([name, { program, file }]) => `${name}: { command: [${program}, ${file}] }`,
    );
    const sections = { registry, services: `{ ${lines.join(', ')} }` };
    const site = new ServiceSite(pair, await Members.of(pair, names, sections, inside), testServices);
    for (const name of names) site.members.start(name);
    for (const service of services) await site.owner(service);
    return site;
  }

  async runs(service: string): Promise<ServiceRun[]> {
    return (await this.testServices.get(service)?.runs()) ?? [];
  }

  /** Waits for the owner with a later token than this one, and returns it. */
  owner(service: string, after = 0): Promise<ServiceRun> {
    return this.until(`somebody has ${service} after ${after}`, async () => {
      const last = (await this.runs(service)).toSorted((a, b) => a.token - b.token).at(-1);
      return last !== undefined && last.token > after ? last : null;
    });
  }

  async owners(): Promise<ReadonlyMap<string, ServiceRun>> {
    const found = new Map<string, ServiceRun>();
    for (const service of this.testServices.keys()) found.set(service, await this.owner(service));
    return found;
  }

  async until<T>(what: string, probe: () => Promise<T | null>, ms = 120_000): Promise<T> {
    try {
      return await this.#pair.until(what, probe, ms);
    } catch (failure) {
      throw new Error(`${String(failure)}\n${this.members.lines.slice(-200).join('\n')}`, { cause: failure });
    }
  }

  /** No service was ever on two machines, and each start had a higher token than the one before. */
  async expectNoOverlap(): Promise<void> {
    for (const service of this.testServices.keys()) {
      const runs = await this.runs(service);
      expect(overlaps(runs), `${service}\n${this.members.lines.slice(-400).join('\n')}`).toEqual([]);
      const tokens = runs.map(({ token }) => token);
      expect(tokens).toEqual([...new Set(tokens)].sort((a, b) => a - b));
    }
  }
}
