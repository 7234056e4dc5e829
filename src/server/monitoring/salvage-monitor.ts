/**
 * Reports messages that were set aside although they were or may have been acknowledged, until an operator has
 * decided. Each server finds its own by their notes, and has the active server enter them in the pair's metadata. So
 * the report survives the loss of either machine. Source: PROTOCOL.md §2 Tail.
 */
import * as z from 'zod';
import type { ApiRefusal } from '../../admin/index.ts';
import { errorText, type Cancel, type Clock, type Log, type ServerName } from '../../base/index.ts';
import { eventLine, parseEvents, parseJson } from '../../core/events/index.ts';
import { lostWords, missingWords } from '../../core/verdict/index.ts';
import type { PeerRpc } from '../../ports/index.ts';
import { findSetAside, markDecided, salvageMessages, type SetAsideItem } from '../../rescue/index.ts';
import type { ServerCore } from '../../runtime/server/index.ts';
import type { MetadataUpdates } from '../metadata-updates.ts';
import { type SalvageReport, salvageReportSchema } from '../../reports/index.ts';
import type { EventRecorder } from './event-recorder.ts';

const [SUBJECT, CASES_KEY, EVENT_KEY] = ['salvage-cases', 'salvage cases', 'salvage event'] as const;
const POLL_MS = 1_000;
/** Decisions are kept for a server that is away. */
const DECIDED_MAX = 50;

/** `content` is the same if both servers have set the same messages aside, as after a restore. */
const casesSchema = z.array(
  z.object({ report: salvageReportSchema, content: z.string(), isDecided: z.boolean() }),
);
type SalvageCase = Readonly<z.infer<typeof casesSchema>[number]>;

export type SalvageMonitorDeps = Pick<ServerCore, 'pair' | 'replication' | 'metadata' | 'repair'> &
  Readonly<{
    server: ServerName;
    /** The directory of the stores. */
    root: string;
    rpc: Pick<PeerRpc, 'handle' | 'request'>;
    changes: MetadataUpdates;
    recorder: Pick<EventRecorder, 'emit' | 'inherit'>;
    clock: Clock;
    log: Log;
  }>;

export class SalvageMonitor {
  readonly #deps: SalvageMonitorDeps;
  /** This server's undecided cases. */
  #own: readonly SalvageCase[] = [];
  #role = '';
  #timer: Cancel | null = null;
  #work: Promise<void> = Promise.resolve();
  #isClosed = false;

  /** Must be called before the pair starts. */
  constructor(deps: SalvageMonitorDeps) {
    this.#deps = deps;
    deps.rpc.handle(SUBJECT, async (cases) => {
      if (!deps.pair.takesClients) throw new Error('this server is not active');
      return this.#enter(casesSchema.parse(cases));
    });
  }

  pending(): SalvageReport[] {
    return undecided([...this.#shared(), ...this.#own]);
  }

  /** Must be called after each step of the pair. */
  update(): void {
    const { pair, metadata, recorder } = this.#deps;
    const role = pair.takesClients ? 'active' : pair.state;
    if (role === this.#role) return;
    this.#role = role;
    recorder.inherit('salvage', pair.takesClients ? parseEvents(metadata.read(EVENT_KEY) ?? '') : []);
    // A takeover has more urgent work.
    this.#checkAfter(role === 'PASSIVE' ? 0 : POLL_MS);
  }

  /** For the active server. Returns null when the decision is stored. */
  async decide(id: string): Promise<ApiRefusal | 'unknown' | null> {
    const found = [...this.#shared(), ...this.#own].find(({ report }) => report.id === id);
    return found === undefined ? 'unknown' : this.#enter([{ ...found, isDecided: true }]);
  }

  /** Call this when damaged messages were given up, or when their loss was confirmed. */
  lossesChanged(): void {
    this.#checkAfter(0);
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.();
  }

  #shared(): readonly SalvageCase[] {
    const text = this.#deps.metadata.read(CASES_KEY);
    return text === null ? [] : (casesSchema.safeParse(parseJson(text)).data ?? []);
  }

  #checkAfter(ms: number): void {
    const { clock, log } = this.#deps;
    this.#timer?.();
    if (this.#isClosed) return;
    this.#timer = clock.after(ms, () => {
      this.#work = this.#work
        .then(() => (this.#isClosed ? undefined : this.#check()))
        .catch((failure: unknown) => {
          log.write({ level: 'debug', text: `Could not check what was set aside: ${errorText(failure)}` });
          this.#checkAfter(POLL_MS);
        });
    });
  }

  async #check(): Promise<void> {
    const { root, pair, rpc } = this.#deps;
    const own: SalvageCase[] = [];
    const news: SalvageCase[] = [];
    for (const item of await findSetAside(root)) {
      if (this.#isClosed) return;
      const shared = this.#shared();
      const entered = shared.find(({ report }) => report.id === item.id);
      if (!item.awaitsDecision) {
        if (entered?.isDecided === false) news.push({ ...entered, isDecided: true });
        continue;
      }
      const found =
        entered ?? this.#own.find(({ report }) => report.id === item.id) ?? (await this.#count(item));
      if (found === null) continue;
      if (isDecidedIn([...shared, found], found)) {
        await markDecided(item);
        continue;
      }
      own.push(found);
      if (entered === undefined) news.push(found);
    }
    this.#own = own;
    if (this.#isClosed) return;
    if (pair.takesClients) await this.#enter(news);
    else if (news.length > 0) await rpc.request(SUBJECT, news);
    if (own.length + news.length > 0 || pair.state === 'PASSIVE_SYNC') this.#checkAfter(POLL_MS);
  }

  /** Returns null if it is too early to compare a store with the pair's history. */
  async #count(item: SetAsideItem): Promise<SalvageCase | null> {
    const { server, root, pair, replication } = this.#deps;
    if (item.kind !== 'tail' && !pair.takesClients && pair.state !== 'PASSIVE') return null;
    const { epochs, stamp } = replication.replica.view();
    let [messages, acknowledged, last] = [0, 0, ''];
    const isExact = await salvageMessages(
      item,
      root,
      async (batch) => {
        messages += batch.length;
        acknowledged += batch.filter(({ place }) => place.seq <= (item.note?.committed ?? 0)).length;
        const newest = batch.at(-1);
        if (newest !== undefined) last = `${newest.claimId} ${newest.place.seq}`;
      },
      { epochs, last: stamp.seq },
    ).then(
      ({ unreadable }) => unreadable === 0,
      () => false,
    );
    return {
      report: { id: item.id, server, messages, acknowledged, isExact },
      content: isExact ? `${messages} ${last}` : item.id,
      isDecided: isExact && messages === 0,
    };
  }

  /** Adds cases and decisions to the metadata, and records an event if that changes what is missing. */
  #enter(news: readonly SalvageCase[]): Promise<ApiRefusal | null> {
    const { changes } = this.#deps;
    return changes.serialised(CASES_KEY, async () => {
      if (news.length === 0) return this.#record();
      const both = [...this.#shared(), ...news];
      const all = [
        ...new Map(
          both.map((one) => [one.report.id, { ...one, isDecided: isDecidedIn(both, one) }]),
        ).values(),
      ];
      const kept = [
        ...all.filter((one) => one.isDecided).slice(-DECIDED_MAX),
        ...all.filter((one) => !one.isDecided),
      ];
      return (await changes.write(CASES_KEY, JSON.stringify(kept))) ?? this.#record();
    });
  }

  async #record(): Promise<ApiRefusal | null> {
    const { metadata, changes, recorder, pair, repair } = this.#deps;
    if (!pair.takesClients) return null;
    const salvage = undecided(this.#shared());
    const lost = repair.losses.unconfirmed;
    const problems = [...salvage.map(missingWords), ...lostWords(lost)];
    const fields = {
      present: problems.length === 0 ? 'decided' : 'missing',
      messages: [...salvage, ...lost].reduce((sum, { messages }) => sum + messages, 0),
      why: problems.map(({ text }) => text).join(' '),
      todo: problems.map(({ todo }) => todo).join('; then '),
    };
    const [previous] = parseEvents(metadata.read(EVENT_KEY) ?? '');
    if (
      fields.why + fields.todo ===
      (previous?.type === 'salvage' ? previous.fields.why + previous.fields.todo : '')
    )
      return null;
    const event = recorder.emit({ type: 'salvage', fields });
    return changes.write(EVENT_KEY, problems.length === 0 ? '' : eventLine(event));
  }
}

const isDecidedIn = (cases: readonly SalvageCase[], { content }: SalvageCase): boolean =>
  cases.some((one) => one.content === content && one.isDecided);

/** Returns one report for the same messages. */
const undecided = (cases: readonly SalvageCase[]): SalvageReport[] =>
  cases
    .filter((one) => one === cases.find(({ content }) => content === one.content) && !isDecidedIn(cases, one))
    .map(({ report }) => report);
