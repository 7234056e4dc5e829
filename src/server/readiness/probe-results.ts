/** Repeats the probes of a profile, and keeps their last results. */
import { createHmac } from 'node:crypto';
import { otherServer, type Clock } from '../../base/index.ts';
import type { Profile } from '../../profile/index.ts';
import type { Unready } from '../../reports/index.ts';
import { probesOf, runProbe, type Probe } from './machine-keys.ts';

const LOCAL_MS = 5_000;
/** For other systems. The second applies after a failure, so that a fix is noticed soon. */
const [REMOTE_MS, REMOTE_RETRY_MS] = [300_000, 30_000] as const;
/** A probe that takes longer has failed. Those of other systems have shorter timeouts of their own. */
const PROBE_MS_MAX = 30_000;

/** `secret`: the ID and digest of what both servers must have alike. */
type Result = Readonly<{ why: string | null; digest: string; secret: readonly [string, string] | null }>;

/** The ID of a digest that shows which secret the other digests were made with. */
const KEY_ID = 'pair.secret';

const digestWith = (key: string, text: string): string =>
  createHmac('sha256', key).update(`probe ${text}`).digest('base64');

type Entry = {
  readonly probe: Probe;
  result: Result | null;
  schedule: Readonly<{ is: 'due'; at: number } | { is: 'running'; since: number }>;
};

const isRemote = ({ probe }: Entry): boolean => probe.kind === 'remote';

export class ProbeResults {
  readonly #clock: Clock;
  #profile: Profile | null = null;
  #entries: readonly Entry[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Starts the probes that are due. `mayConnect`: also those of other systems. */
  update(profile: Profile, isStandby: boolean, mayConnect = true): void {
    if (profile !== this.#profile) {
      const kept = profile.pair.secret === this.#profile?.pair.secret ? this.#entries : [];
      const before = new Map(kept.map(({ probe, result }) => [probe.key, result]));
      this.#entries = probesOf(profile).map((probe) => ({
        probe,
        result: before.get(probe.key) ?? null,
        schedule: { is: 'due', at: 0 },
      }));
    }
    this.#profile = profile;
    for (const entry of this.#entries) {
      if (entry.schedule.is === 'running') continue;
      if (entry.probe.kind !== 'compared' && !isStandby) {
        entry.result = null;
        entry.schedule = { is: 'due', at: 0 };
      } else if (entry.schedule.at <= this.#clock.now() && (mayConnect || !isRemote(entry)))
        void this.#run(entry, profile.pair.secret);
    }
  }

  /** Changes with the content of the key's file. */
  digestOf(key: string): string | null {
    return this.#entries.find(({ probe }) => probe.key === key)?.result?.digest ?? null;
  }

  /** The digests of what both servers must have alike, by IDs that are the same on both. */
  get secrets(): Record<string, string> {
    const all = this.#entries.flatMap(({ result }) => (result?.secret ? [result.secret] : []));
    return all.length === 0 ? {} : { ...Object.fromEntries(all), [KEY_ID]: this.#keyDigest() };
  }

  /** Returns one reason for each subject. A file comes before another system, which may fail because of it. */
  failures(theirSecrets: Readonly<Record<string, string>>): Unready[] {
    const found = new Map<string, Unready>();
    for (const entry of this.#entries.toSorted((a, b) => Number(isRemote(b)) - Number(isRemote(a)))) {
      const why = this.#whyFailed(entry, theirSecrets);
      if (why !== null)
        for (const subject of entry.probe.subjects)
          found.set(`${subject.area} ${subject.name}`, { ...subject, why });
    }
    return [...found.values()];
  }

  #keyDigest(): string {
    return digestWith(this.#profile?.pair.secret ?? '', '');
  }

  #whyFailed({ probe, result, schedule }: Entry, theirs: Readonly<Record<string, string>>): string | null {
    if (schedule.is === 'running' && this.#clock.now() - schedule.since > PROBE_MS_MAX)
      return `${probe.key} is not responding`;
    if (result === null || result.secret === null || this.#profile === null) return result?.why ?? null;
    if ((theirs[KEY_ID] ?? this.#keyDigest()) !== this.#keyDigest()) return null;
    const [id, digest] = result.secret;
    return (theirs[id] ?? digest) === digest
      ? null
      : `${probe.key} has another content than on the ${otherServer(this.#profile.server)}`;
  }

  async #run(entry: Entry, key: string): Promise<void> {
    const { probe, result: previous } = entry;
    entry.schedule = { is: 'running', since: this.#clock.now() };
    const found = await runProbe(probe);
    if ('why' in found) entry.result = { why: found.why, digest: '', secret: null };
    else {
      const digest = digestWith(key, found.content);
      const secret =
        found.account === undefined ? null : ([`${probe.key} ${found.account}`, digest] as const);
      entry.result = { why: null, digest, secret };
    }
    const remoteMs = 'why' in found ? REMOTE_RETRY_MS : REMOTE_MS;
    entry.schedule = { is: 'due', at: this.#clock.now() + (isRemote(entry) ? remoteMs : LOCAL_MS) };
    if (!isRemote(entry) && previous !== null && previous.digest !== entry.result.digest)
      this.#reconnect(probe);
  }

  /** Lets the probes of other systems try a file that has changed. */
  #reconnect({ subjects: [changed] }: Probe): void {
    for (const entry of this.#entries) {
      const usesIt = entry.probe.subjects.some(
        ({ area, name }) => area === changed?.area && name === changed.name,
      );
      if (usesIt && isRemote(entry) && entry.schedule.is === 'due') entry.schedule = { is: 'due', at: 0 };
    }
  }
}
