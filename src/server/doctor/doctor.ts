/**
 * Checks the whole pair: each server checks its own machine, and together they test the lock. Source: docs/DOCTOR.md.
 */
import { dirname } from 'node:path';
import { AdminFault, type ServerStatus } from '../../admin/index.ts';
import type { Clock } from '../../base/index.ts';
import {
  clockFinding,
  fine,
  lockFinding,
  merged,
  pausesIn,
  repair,
  sameWitnessFinding,
  think,
  timeoutsFinding,
  waitsOf,
  type CertificateEnd,
  type Examination,
  type Finding,
  type LockTrial,
  type Pauses,
  type ServerFinding,
} from '../../core/doctor/index.ts';
import { otherServer, type Look, type ServerName } from '../../core/pair/index.ts';
import { stat } from '../../io/side/index.ts';
import type { Answer, PeerQuestions } from '../../ports/index.ts';
import { isManifold, misfits, sayingsOf, type Profile, type Sayings } from '../../profile/index.ts';
import { otherServerClient } from '../other-server.ts';
import type { AddressStanding } from '../../runtime/services/index.ts';
import { forwardReach } from './forwards.ts';
import { examinedHere, type Half } from './half.ts';
import { Holder, triedLock } from './lock-trial.ts';

const SUBJECT = 'doctor';
/** Enough for several checks that may hang for 5 s each, on a busy machine. */
const HALF_MS = 40_000;

export type DoctorParts = Readonly<{
  profile: Profile;
  version: string;
  questions: PeerQuestions;
  looks: () => readonly Look[];
  certificates: () => readonly CertificateEnd[];
  addresses: () => readonly AddressStanding[];
  pauses: () => Pauses;
  clock: Clock;
}>;

type Question = Readonly<{ about: 'clock' | 'half' | 'hold' } | { about: 'release'; name: string }>;

export class Doctor {
  readonly #parts: DoctorParts;
  readonly #holder: Holder;
  readonly #peer: ServerName;

  /** Must be created before the pair starts. */
  constructor(parts: DoctorParts) {
    this.#parts = parts;
    this.#holder = new Holder(dirname(parts.profile.lock.file), parts.clock);
    this.#peer = otherServer(parts.profile.server);
    parts.questions.answer(SUBJECT, (question) => this.#answer(question as Question)); // `#answer` refuses anything else.
  }

  async #answer(question: Question): Promise<unknown> {
    const { profile, version, clock, pauses } = this.#parts;
    switch (question.about) {
      case 'clock':
        return { at: clock.wall() };
      case 'half': {
        const { findings, witness } = await this.#half(false);
        return {
          version,
          says: sayingsOf(profile),
          findings: [...findings, await this.#orders()],
          witness,
          pauses: pauses(),
        };
      }
      case 'hold':
        if (profile.lock.kind !== 'share') throw new Error('the other server has no share');
        return { name: await this.#holder.hold() };
      case 'release':
        return this.#holder.release(question.name);
      default:
        throw new Error('this release does not support the check; upgrade it');
    }
  }

  /** Checks this machine, without the checks that the server repeats all the time. */
  async look(): Promise<readonly Finding[]> {
    const { profile } = this.#parts;
    const running = { looks: [], certificates: [], addresses: [] };
    const { findings } = await examinedHere({ profile, running, isQuick: true });
    return [...findings, ...(await forwardReach(profile.forwards))];
  }

  async examine(isQuick: boolean): Promise<Examination> {
    const { server } = this.#parts.profile;
    const pauses = { [server]: this.#parts.pauses() };
    if (isQuick) return examination(this.#parts.profile, { half: await this.#half(true), isQuick, pauses });
    const clock = await this.#clocks();
    const [half, answer] = await Promise.all([
      this.#half(false),
      this.#parts.questions.ask(SUBJECT, { about: 'half' } satisfies Question, HALF_MS),
    ]);
    const theirs =
      answer.kind === 'silent' && (await this.#isStranger())
        ? { findings: [], together: [this.#stranger()] }
        : this.#judged(answer);
    const { lock } = this.#parts.profile;
    const trial = lock.kind === 'share' ? await this.#locks() : null;
    const other = answer.kind === 'answered' ? fieldOf(answer.value, 'witness') : null;
    const theirPauses = answer.kind === 'answered' ? pausesIn(fieldOf(answer.value, 'pauses')) : null;
    const together = [
      clock,
      trial === null
        ? sameWitnessFinding(half.witness ?? null, typeof other === 'string' ? other : null)
        : lockFinding(trial, dirname(lock.file)),
      ...theirs.together,
    ];
    // If the other server is not responding, that finding is enough.
    const orders = answer.kind === 'silent' ? [] : [await this.#orders()];
    return examination(this.#parts.profile, {
      half: { ...half, findings: [...half.findings, ...orders] },
      isQuick,
      peer: theirs.findings.map((one) => ({ ...one, on: otherServer(server) })),
      together: together.filter((one) => one !== null),
      pauses: theirPauses === null ? pauses : { ...pauses, [this.#peer]: theirPauses },
      isWhole: answer.kind === 'answered',
      freeMs: trial?.kind === 'free' ? trial.ms : null,
    });
  }

  #half(isQuick: boolean): Promise<Half> {
    const { profile, looks, certificates, addresses } = this.#parts;
    const running = { looks: looks(), certificates: certificates(), addresses: addresses() };
    return examinedHere({ profile, running, isQuick });
  }

  #peerStatus(): Promise<ServerStatus | null> {
    return otherServerClient(this.#parts.profile).status();
  }

  /** Returns true if the other server is running with another secret. */
  #isStranger(): Promise<boolean> {
    return this.#peerStatus().then(
      () => false,
      (error: unknown) => error instanceof AdminFault && error.code === 'LS_ADMIN_TOKEN',
    );
  }

  #stranger(): Finding {
    return repair(
      'peer',
      `The ${this.#peer} uses a different pair.secret, so the two servers can't communicate.`,
      'Write the same pair.secret to both profiles, on both machines. Then run systemctl restart lockstep on the machine whose server still uses the old one.',
    );
  }

  /** Checks whether commands on this machine reach the other server, as `lockstep status` requires. */
  async #orders(): Promise<Finding> {
    const { peer } = this.#parts.profile;
    const status = await this.#peerStatus().catch(() => null);
    return status !== null
      ? fine('peer', 'Commands on this machine reach the other server.')
      : think(
          'peer',
          `Commands on this machine do not reach the ${this.#peer} (${peer.host}:${peer.adminPort}), so lockstep status shows only one server.`,
          `Set admin.host in the profile of the ${this.#peer} to an address that this machine can reach, and check the firewall there.`,
        );
  }

  /** Returns null if the other server is not responding, which another finding reports. */
  async #clocks(): Promise<Finding | null> {
    const { questions, clock } = this.#parts;
    const before = clock.wall();
    const answer = await questions.ask(SUBJECT, { about: 'clock' } satisfies Question, 2_000);
    const at = answer.kind === 'answered' ? fieldOf(answer.value, 'at') : null;
    return typeof at === 'number' ? clockFinding((before + clock.wall()) / 2 - at) : null;
  }

  async #locks(): Promise<LockTrial> {
    const { questions, profile } = this.#parts;
    const held = await questions.ask(SUBJECT, { about: 'hold' } satisfies Question, HALF_MS);
    if (held.kind !== 'answered') return { kind: 'untried', why: held.why };
    const name = String(fieldOf(held.value, 'name'));
    return triedLock(dirname(profile.lock.file), name, () =>
      questions.ask(SUBJECT, { about: 'release', name } satisfies Question),
    );
  }

  #judged(answer: Answer<unknown>): { findings: readonly Finding[]; together: readonly Finding[] } {
    const peer = this.#peer;
    if (answer.kind === 'answered') {
      const { findings, says, version } = answer.value as {
        findings: readonly Finding[];
        says: Sayings;
        version: string;
      }; // From `#answer` of the other server, which has authenticated itself.
      return { findings, together: [...this.#profiles(says), this.#releases(version)] };
    }
    const todo = 'Start it, or check its console. Then run lockstep doctor again.';
    const finding =
      answer.kind === 'silent'
        ? repair('peer', `The ${peer} is not responding: ${answer.why}. Its machine was not checked.`, todo)
        : think(
            'peer',
            `The ${peer} did not check its machine: ${answer.why}.`,
            'Run lockstep doctor on its machine too.',
          );
    return { findings: [], together: [finding] };
  }

  #releases(version: string): Finding {
    return version === this.#parts.version
      ? fine('peer', `Both servers run release ${version}.`)
      : think(
          'peer',
          `The ${this.#parts.profile.server} runs release ${this.#parts.version}, and the ${this.#peer} ${version}.`,
          'Upgrade the older one.',
        );
  }

  #profiles(theirs: Sayings): Finding[] {
    const { profile } = this.#parts;
    const mine = sayingsOf(profile);
    const wrong = [
      ...misfits(mine, theirs).map((misfit) => ({ ...misfit, of: profile.server, other: this.#peer })),
      ...misfits(theirs, mine)
        .filter(({ leaf }) => leaf.option.relation !== 'same' && leaf.option.relation !== 'names')
        .map((misfit) => ({ ...misfit, of: this.#peer, other: profile.server })),
    ];
    if (wrong.length === 0) return [fine('profiles', 'The profiles of the two servers match.')];
    return wrong.map(({ leaf, there, mine: here, theirs: other, of, other: name }) => {
      const isLong = isManifold(leaf.option);
      return repair(
        'profiles',
        isLong
          ? `${leaf.key} differs between the two profiles.`
          : `${leaf.key} of the ${of} is ${JSON.stringify(here)}, but ${there.key} of the ${name} is ${JSON.stringify(other)}.`,
        'Correct one of them and restart that server. If both files are on one machine, lockstep profiles check shows the lines.',
      );
    });
  }
}

type Parts = Readonly<{
  half: Half;
  isQuick: boolean;
  peer?: readonly ServerFinding[];
  together?: readonly Finding[];
  isWhole?: boolean;
  freeMs?: number | null;
  pauses?: Examination['pauses'];
}>;

function examination(
  { server, pair, timing, lock }: Profile,
  { half, isQuick, peer = [], together = [], isWhole = false, freeMs = null, pauses }: Parts,
): Examination {
  const own = half.findings.map((one) => ({ ...one, on: server }));
  const { share, shareMs } = half;
  const timeouts = pauses === undefined ? [] : [timeoutsFinding({ timing, lock: lock.kind, pauses })];
  return {
    pair: pair.name,
    server,
    isWhole,
    isQuick,
    findings: [
      ...merged(own, peer),
      ...[...together, ...timeouts].map((one) => ({ ...one, on: 'pair' as const })),
    ],
    waits: waitsOf({ timing, share, shareMs, freeMs }),
    ...(pauses === undefined ? {} : { pauses }),
  };
}

type Alone = Readonly<{
  isQuick: boolean;
  /** Returns why a start would refuse the profile, or null. Called last, because it may drop root's permissions. */
  whyRefused: () => Promise<string | null>;
  /** The data directory. Its owner runs the server. */
  home: string;
}>;

/** Runs the checks that are possible without a running server. */
export async function examinedAlone(
  profile: Profile,
  { isQuick, whyRefused, home }: Alone,
): Promise<Examination> {
  const half = await examinedHere({ profile, running: null, isQuick, user: await userOf(home) });
  const refusal = await whyRefused();
  const refused =
    refusal === null
      ? []
      : [
          repair(
            'profiles',
            `This server would not start: ${refusal}`,
            'Fix this error, then start the server.',
          ),
        ];
  const missing = think(
    'server',
    'No server is running on this machine, so these were not checked: the other server, the lock between the two machines, whether the profiles match, the clocks, and open files.',
    'Start both servers and run lockstep doctor again.',
  );
  return examination(profile, {
    half: { ...half, findings: [...refused, ...half.findings, missing] },
    isQuick,
  });
}

/** Returns the user that must write the test files, to get the server's permissions; null for the current user. */
async function userOf(home: string): Promise<string | null> {
  const owner = process.getuid?.() === 0 ? await stat(home).catch(() => null) : null;
  return owner === null || owner.uid === 0 ? null : `${owner.uid}:${owner.gid}`;
}

const fieldOf = (value: unknown, name: string): unknown =>
  typeof value === 'object' && value !== null ? Reflect.get(value, name) : undefined;
