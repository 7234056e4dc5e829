/**
 * Keeps the agreement of both servers on the key `run` of each service. The service lease and the registry know nothing
 * of each other, so a service with `run: active` on one server and `run: one` on the other would run twice. A note
 * therefore names the value that counts, and a server with the other value does not start the service. The active
 * server writes its own value to the note:
 *
 *     one      when the service has stopped here, and the lease shows that it has stopped on the other server
 *     active   when it has stopped here, and the other server answers that it no longer has it with `run: one`
 */
import type { PeerRpc } from '../../../ports/index.ts';
import type { ServiceDefinitions, ServiceOptions, ServiceScheduler } from '../core/index.ts';
import type { RoleServices } from './role-services.ts';

const SUBJECT = 'services-run';
const METADATA_KEY = 'services-run';
const RETRY_MS = 500;
/** Maximum number of services in the note. Removed ones stay in it, because the other server may still have them. */
const SERVICES_MAX = 256;

type Run = ServiceOptions['run'];
/** `version`: increases with each change. */
type Note = Readonly<{ version: number; runs: ReadonlyMap<string, Run> }>;
/** Asks which of these services the other server does not have with `run: one`. `version`: that of the present note. */
type Request = Readonly<{ version: number; services: readonly string[] }>;

export type RunAgreementDeps = Readonly<{
  services: ServiceDefinitions;
  scheduler: Pick<ServiceScheduler, 'namesWith'>;
  role: Pick<RoleServices, 'token' | 'isUnsure' | 'waitsUntil'>;
  takesClients: () => boolean;
  rpc: PeerRpc;
  metadata: Readonly<{
    read: (name: string) => string | null;
    write: (name: string, text: string, forMs: null, done: () => void) => void;
  }>;
  now: () => number;
  changed: () => void;
}>;

export class RunAgreement {
  readonly #deps: RunAgreementDeps;
  #services: ServiceDefinitions;
  /**
   * Services that have had their value since the start. They need no entry in the note, because a registry in a
   * database works without an active server.
   */
  readonly #original: Set<string>;
  /** Services that this server has declared not to have with `run: one`, each with the version that this outdates. */
  readonly #released = new Map<string, number>();
  #cache: Readonly<{ text: string | null; note: Note }> = { text: null, note: parseNote(null) };
  /** The term in which a change of the note is in progress. */
  #busyIn: number | null = null;
  #triedAt = -Infinity;

  /** Must be created before the pair starts. */
  constructor(deps: RunAgreementDeps) {
    this.#deps = deps;
    this.#services = deps.services;
    this.#original = new Set(Object.keys(deps.services));
    deps.rpc.handle(SUBJECT, (request) => Promise.resolve(this.#handle(request as Request))); // Sent by the other server.
  }

  change(services: ServiceDefinitions): void {
    for (const name of this.#original)
      if (services[name]?.run !== this.#services[name]?.run) this.#original.delete(name);
    this.#services = services;
  }

  /** Returns null if the service may start with this value; otherwise the reason why not. */
  blockerOf(name: string, run: Run): string | null {
    const { version, runs } = this.#note;
    const agreed = runs.get(name) ?? (this.#original.has(name) ? run : null);
    if (agreed !== null && agreed !== run) return `the other server may still have it with run: ${agreed}`;
    const isOutdated = run === 'one' && version <= (this.#released.get(name) ?? -1);
    return agreed === null || isOutdated ? 'the two servers have not agreed on its settings yet' : null;
  }

  /** Call it often. */
  update(): void {
    const term = this.#term;
    if (term === null) return;
    // The note of the active server is never outdated.
    this.#released.clear();
    if (term !== this.#busyIn) void this.#agree(term);
  }

  /** Null unless this server can write the note. */
  get #term(): number | null {
    return this.#deps.takesClients() ? this.#deps.role.token : null;
  }

  get #note(): Note {
    const text = this.#deps.metadata.read(METADATA_KEY);
    if (text !== this.#cache.text) this.#cache = { text, note: parseNote(text) };
    return this.#cache.note;
  }

  #handle({ version, services }: Request): readonly string[] {
    const { scheduler, role } = this.#deps;
    const own = scheduler.namesWith('one');
    const released = role.isUnsure ? [] : services.filter((name) => !own.includes(name));
    for (const name of released) this.#released.set(name, version);
    return released;
  }

  async #agree(term: number): Promise<void> {
    const { role, metadata, now, changed } = this.#deps;
    const { version, runs } = this.#note;
    const toActive = this.#unrecorded('active');
    // A new service has never run with `run: active`, so it need not wait for the lease.
    const toOne = this.#unrecorded('one').filter((name) => !runs.has(name) || role.waitsUntil(name) === null);
    if (toActive.length + toOne.length === 0 || now() - this.#triedAt < RETRY_MS) return;
    this.#busyIn = term;
    const released = toActive.length === 0 ? [] : await this.#ask({ version, services: toActive });
    const changes = [
      ...released
        .filter((name) => this.#unrecorded('active').includes(name))
        .map((name) => [name, 'active'] as const),
      ...toOne.filter((name) => this.#unrecorded('one').includes(name)).map((name) => [name, 'one'] as const),
    ];
    if (this.#term === term && changes.length > 0) {
      const text = JSON.stringify({
        version: version + 1,
        runs: [...new Map([...runs, ...changes])].slice(-SERVICES_MAX),
      });
      await new Promise<void>((done) => metadata.write(METADATA_KEY, text, null, done));
    }
    if (this.#busyIn === term) this.#busyIn = null;
    this.#triedAt = now();
    changed();
  }

  /** Returns the services that have only this value here, and another one or none in the note. */
  #unrecorded(run: Run): string[] {
    const { runs } = this.#note;
    const names = Object.keys(this.#services).filter(
      (name) => this.#services[name]?.run === run && runs.get(name) !== run,
    );
    if (names.length === 0) return names;
    const others = this.#deps.scheduler.namesWith(run === 'one' ? 'active' : 'one');
    return names.filter((name) => !others.includes(name));
  }

  /** Returns the services that the other server can't have with `run: one`. */
  async #ask(request: Request): Promise<readonly string[]> {
    const response = await this.#deps.rpc.request(SUBJECT, request);
    if (response.kind === 'answered') return response.value as readonly string[]; // Made by `#handle` on the other server.
    return request.services.filter((name) => !this.#note.runs.has(name));
  }
}

function parseNote(text: string | null): Note {
  if (text === null || text === '') return { version: 0, runs: new Map() };
  const { version, runs } = JSON.parse(text) as Readonly<{ version: number; runs: readonly [string, Run][] }>; // Written by `#agree`.
  return { version, runs: new Map(runs) };
}
