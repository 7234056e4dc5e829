/** Implements `ServiceRegistry` for a member of a pair without a database, through the admin ports of both servers. */
import type { ApiResponseBody } from '../../../../admin/index.ts';
import { errorText, type Clock } from '../../../../base/index.ts';
import type { RegistryRow, OperatorOverride } from '../../core/index.ts';
import type { ServiceRegistry } from '../../ports/index.ts';
import type { RegistryRequest } from '../../runtime/index.ts';
import type { Endpoints } from '../../../../server/api/endpoints.ts';

/** Number of heartbeats to wait. A process that has just died counts as stopped after 2.5. */
const RIVAL_HEARTBEATS = 3;

type Report = ApiResponseBody<Endpoints['POST /registry']['responseSchema']>;

/** The part of a `ServerClient` that the registry uses. */
type RegistryServer = Readonly<{
  post: (
    path: '/registry',
    request: RegistryRequest,
    options: Readonly<{ timeoutMs: number }>,
  ) => Promise<Report>;
}>;

export type MemberRegistryDeps = Readonly<{
  /** See `memberId`. */
  me: string;
  servers: readonly RegistryServer[];
  heartbeatMs: number;
  clock: Clock;
}>;

type Done = Extract<Report, { kind: 'done' }>;

export class MemberRegistry implements ServiceRegistry {
  readonly #deps: MemberRegistryDeps;
  /** Index of the server that answered last. It is asked first. */
  #first = 0;
  /** Operators' commands for services, as last read. */
  overrides: Readonly<Record<string, OperatorOverride>> = {};

  constructor(deps: MemberRegistryDeps) {
    this.#deps = deps;
  }

  async join(): Promise<string | null> {
    const { clock, heartbeatMs, me } = this.#deps;
    const hasRival = async (): Promise<boolean> => (await this.#request({ type: 'join' })).hasRival;
    if (!(await hasRival())) return null;
    await new Promise<void>((settle) => void clock.after(heartbeatMs * RIVAL_HEARTBEATS, settle));
    return (await hasRival())
      ? `another process is running with the name ${me.split('#', 1)[0] ?? me}`
      : null;
  }

  async read(): Promise<ReadonlyMap<string, RegistryRow>> {
    const { rows, words } = await this.#request({ type: 'read' });
    this.overrides = words;
    return new Map(Object.entries(rows));
  }

  async acquire(service: string, { token, beats }: RegistryRow): Promise<number | null> {
    return (await this.#request({ type: 'take', service, token, beats })).token;
  }

  async renew(service: string, token: number): Promise<boolean> {
    return (await this.#request({ type: 'keep', service, token })).token !== null;
  }

  async release(service: string, token: number): Promise<void> {
    await this.#request({ type: 'free', service, token });
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  /**
   * Asks one server after the other. A server that did not respond may still have made the change. The row then
   * belongs to this process, which takes it again with a new token.
   */
  async #request(part: Pick<RegistryRequest, 'type'> & Partial<RegistryRequest>): Promise<Done> {
    const { me, servers, heartbeatMs } = this.#deps;
    const request = { by: me, service: '', token: 0, beats: 0, ...part };
    const refusals: string[] = [];
    for (let tried = 0; tried < servers.length; tried += 1) {
      const at = (this.#first + tried) % servers.length;
      try {
        const report = await servers[at]?.post('/registry', request, { timeoutMs: heartbeatMs });
        if (report?.kind === 'done') {
          this.#first = at;
          return report;
        }
        refusals.push(report?.why ?? '');
      } catch (failure) {
        refusals.push(errorText(failure));
      }
    }
    throw new Error([...new Set(refusals)].join('; '));
  }
}
