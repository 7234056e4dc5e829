/** The archive's connections to one server: the exchange of report and offer, the stream of entries, and backups. */
import type { Readable } from 'node:stream';
import { AdminClient, type EndpointSchema } from '../admin/index.ts';
import { errorCode, errorText, type Clock, type Log } from '../base/index.ts';
import {
  journalOfferSchema,
  type ArchiveReport,
  type archiveReportSchema,
  type JournalOffer,
} from '../reports/index.ts';
import type { ServerProgress } from './status.ts';

/** What `lockstep archive file` writes. */
export type ArchiveAccess = Readonly<{
  pair: string;
  archive: string;
  key: string;
  servers: readonly Readonly<{ host: string; port: number }>[];
}>;

type Endpoints = {
  'POST /archive': EndpointSchema & {
    requestSchema: typeof archiveReportSchema;
    responseSchema: typeof journalOfferSchema;
  };
};

const ANSWER_MS_MAX = 5_000;
/** A server whose stream has brought nothing is not asked for this long, if the other one can help. */
const AVOID_MS = 3_000;

/** `askedAt`: on this process's clock. */
export type Answer = Readonly<{ offer: JournalOffer; report: ArchiveReport; askedAt: number }>;

export class ServerLink {
  readonly address: string;
  /** The outcome of the last exchange: an answer, or why there was none. Null before the first. */
  last: Answer | string | null = null;
  readonly #server: ArchiveAccess['servers'][number];
  readonly #client: AdminClient<Endpoints>;
  readonly #deps: Readonly<{ clock: Clock; log: Log }>;
  #avoidedUntil = -Infinity;

  constructor(
    { archive, key }: ArchiveAccess,
    server: ArchiveAccess['servers'][number],
    deps: Readonly<{ clock: Clock; log: Log }>,
  ) {
    this.#client = new AdminClient({ ...server, secret: key, archive });
    this.address = this.#client.address;
    this.#server = server;
    this.#deps = deps;
  }

  get progress(): ServerProgress {
    const { last, address } = this;
    if (last === null || typeof last === 'string') return { ...this.#server, address, answer: null };
    const { role, retirement } = last.offer;
    const order = last.report.promotion?.retirement ?? null;
    return { ...this.#server, address, answer: { isActive: role === 'active', order, retirement } };
  }

  get isAvoided(): boolean {
    return this.#deps.clock.now() < this.#avoidedUntil;
  }

  avoid(): void {
    this.#avoidedUntil = this.#deps.clock.now() + AVOID_MS;
  }

  /** Returns null if the server has not answered. */
  async exchange(report: ArchiveReport): Promise<Answer | null> {
    const { clock, log } = this.#deps;
    const askedAt = clock.now();
    const wasConnected = this.last !== null && typeof this.last !== 'string';
    try {
      const options = { timeoutMs: ANSWER_MS_MAX, isRepeatable: true };
      const offer = journalOfferSchema.parse(await this.#client.post('/archive', report, options));
      if (!wasConnected) log.write({ level: 'info', text: `Connected to ${this.address}` });
      return (this.last = { offer, report, askedAt });
    } catch (error) {
      const text =
        errorCode(error) === 'LS_ADMIN_TOKEN'
          ? `${this.address} does not accept this archive's key. Check the section archives of its profile, and run lockstep archive file again`
          : errorText(error);
      if (text !== this.last) log.write({ level: 'warn', code: 'LS_ARCHIVE_CONNECTION', text });
      this.last = text;
      return null;
    }
  }

  /** Each download has its own client, so that `signal` ends only that one. */
  download(what: 'backup' | Readonly<{ after: number }>, signal: AbortSignal): Promise<Readable> {
    signal.throwIfAborted();
    const client = this.#client.copy();
    signal.addEventListener('abort', () => client.abort(), { once: true });
    return what === 'backup' ? client.backup() : client.journal(what.after);
  }

  close(): void {
    this.#client.abort();
  }
}
