/** Implements `Registry` for a member of a pair without a database, through the admin ports of both servers. */
import type { Answer } from '../../admin/index.ts';
import { errorText, type Clock } from '../../base/index.ts';
import type { Row, Word } from '../../core/services/index.ts';
import type { Registry } from '../../ports/index.ts';
import type { RegistryQuestion } from '../../runtime/services/index.ts';
import type { Orders } from '../orders/orders.ts';

/** Number of heartbeats to wait. A process that has just died counts as stopped after 2.5. */
const RIVAL_BEATS = 3;

type Report = Answer<Orders['POST /registry']['answers']>;

/** The part of a `ServerClient` that the registry uses. */
type RegistryServer = Readonly<{
  post: (
    path: '/registry',
    question: RegistryQuestion,
    way: Readonly<{ timeoutMs: number }>,
  ) => Promise<Report>;
}>;

export type MemberRegistryParts = Readonly<{
  /** See `memberId`. */
  me: string;
  servers: readonly RegistryServer[];
  heartbeatMs: number;
  clock: Clock;
}>;

type Done = Extract<Report, { kind: 'done' }>;

export class MemberRegistry implements Registry {
  readonly #parts: MemberRegistryParts;
  /** Index of the server that answered last. It is asked first. */
  #first = 0;
  /** Operators' commands for services, as last read. */
  words: Readonly<Record<string, Word>> = {};

  constructor(parts: MemberRegistryParts) {
    this.#parts = parts;
  }

  async join(): Promise<string | null> {
    const { clock, heartbeatMs, me } = this.#parts;
    const hasRival = async (): Promise<boolean> => (await this.#ask({ type: 'join' })).hasRival;
    if (!(await hasRival())) return null;
    await new Promise<void>((settle) => void clock.after(heartbeatMs * RIVAL_BEATS, settle));
    return (await hasRival())
      ? `another process is running with the name ${me.split('#', 1)[0] ?? me}`
      : null;
  }

  async read(): Promise<ReadonlyMap<string, Row>> {
    const { rows, words } = await this.#ask({ type: 'read' });
    this.words = words;
    return new Map(Object.entries(rows));
  }

  async take(service: string, { token, beats }: Row): Promise<number | null> {
    return (await this.#ask({ type: 'take', service, token, beats })).token;
  }

  async keep(service: string, token: number): Promise<boolean> {
    return (await this.#ask({ type: 'keep', service, token })).token !== null;
  }

  async free(service: string, token: number): Promise<void> {
    await this.#ask({ type: 'free', service, token });
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  /**
   * Asks one server after the other. A server that did not respond may still have made the change. The row then
   * belongs to this process, which takes it again with a new token.
   */
  async #ask(part: Pick<RegistryQuestion, 'type'> & Partial<RegistryQuestion>): Promise<Done> {
    const { me, servers, heartbeatMs } = this.#parts;
    const question = { by: me, service: '', token: 0, beats: 0, ...part };
    const refusals: string[] = [];
    for (let tried = 0; tried < servers.length; tried += 1) {
      const at = (this.#first + tried) % servers.length;
      try {
        const report = await servers[at]?.post('/registry', question, { timeoutMs: heartbeatMs });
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
