/**
 * Checks the whole pair: each server checks its own machine, and together they test the lock. Source:
 * docs/operate/doctor.md.
 */
import { dirname } from 'node:path';
import { AdminError } from '../../admin/index.ts';
import { LAST_RELEASE, otherServer, type Clock, type ServerName } from '../../base/index.ts';
import {
  caKeyFinding,
  clockFinding,
  okFinding,
  lineFinding,
  lockFinding,
  mergeFindings,
  parsePauses,
  errorFinding,
  sameWitnessFinding,
  warningFinding,
  timeoutsFinding,
  estimateFailovers,
  type CaKeyState,
  type CertificateExpiry,
  type LineTestResult,
  type LockTestResult,
} from '../../core/doctor/index.ts';
import type { AccessState } from '../../core/access/index.ts';
import type { HealthCheck } from '../../core/pair/index.ts';
import { hasJmsListener } from '../../io/net/index.ts';
import { stat } from '../../io/side-process/index.ts';
import type { LineProbe, RpcResult, PeerRpc } from '../../ports/index.ts';
import {
  isCollection,
  pairMismatches,
  effectiveValuesOf,
  type Profile,
  type RunningProfile,
  type EffectiveValues,
} from '../../profile/index.ts';
import { peerAdminClient } from '../peer-client.ts';
import { comparableValues } from '../settings/last-release.ts';
import type {
  ServerStatus,
  MemoryReport,
  DoctorReport,
  Finding,
  Pauses,
  ServerFinding,
  FloatingAddressStatus,
} from '../../reports/index.ts';
import { checkDirectory } from './directory-checks.ts';
import { examineMachine, type MachineReport } from './machine-checks.ts';
import { LineTest } from './line-test.ts';
import { LockHolder, testLock } from './lock-test.ts';
import type { ProbeScope } from './probe-checks.ts';

const SUBJECT = 'doctor';
/** Enough for several checks that may hang for 5 s each, on a busy machine. */
const MACHINE_CHECK_MS = 40_000;

export type DoctorDeps = Readonly<{
  /** The profile at the start. Only for keys that need a restart. */
  profile: Profile;
  running: Pick<RunningProfile, 'current'>;
  version: string;
  rpc: PeerRpc;
  openLineProbe: () => LineProbe;
  healthChecks: () => readonly HealthCheck[];
  certificates: () => readonly CertificateExpiry[];
  /** Differs from `peer.host` until a restart if the other server has a new machine. */
  peerHost: () => string;
  caKey: () => Promise<CaKeyState>;
  addresses: () => readonly FloatingAddressStatus[];
  access: () => AccessState;
  ruleFindings: () => Promise<Finding[]>;
  pauses: () => Pauses;
  memory: () => MemoryReport;
  clock: Clock;
}>;

/** The last release sends no `version`. */
type DoctorRequest = Readonly<
  { about: 'clock' | 'hold' } | { about: 'half'; version?: string } | { about: 'release'; name: string }
>;

export class Doctor {
  readonly #deps: DoctorDeps;
  readonly #lockHolder: LockHolder;
  readonly #peer: ServerName;
  /** Shared by examinations that run at the same time, whose probes would slow each other down. */
  #lineTest: Promise<LineTestResult> | null = null;

  /** Must be created before the pair starts. */
  constructor(deps: DoctorDeps) {
    this.#deps = deps;
    this.#lockHolder = new LockHolder(dirname(deps.profile.lock.file), deps.clock);
    this.#peer = otherServer(deps.profile.server);
    deps.rpc.handle(SUBJECT, (request) => this.#handle(request as DoctorRequest)); // `#handle` refuses anything else.
  }

  async #handle(request: DoctorRequest): Promise<unknown> {
    const { profile, version, clock, pauses } = this.#deps;
    switch (request.about) {
      case 'clock':
        return { at: clock.wall() };
      case 'half': {
        const { findings, witness } = await this.#checkMachine(false);
        return {
          version,
          says: this.#valuesFor(request.version),
          findings: [...findings, await this.#checkAdminReach()],
          witness,
          pauses: pauses(),
          caKey: await this.#deps.caKey(),
        };
      }
      case 'hold':
        if (profile.lock.kind !== 'share') throw new Error('the other server has no share');
        return { name: await this.#lockHolder.hold() };
      case 'release':
        return this.#lockHolder.release(request.name);
      default:
        throw new Error('this release does not support the check; upgrade it');
    }
  }

  /** Checks this machine, without the checks that the server repeats all the time. */
  async quickCheck(probes: ProbeScope): Promise<readonly Finding[]> {
    const profile = this.#deps.running.current;
    const running = { healthChecks: [], certificates: [], addresses: [] };
    const { findings } = await examineMachine({ profile, running, isQuick: true, probes });
    return [...findings, ...(await checkDirectory(profile))];
  }

  async examine(isQuick: boolean): Promise<DoctorReport> {
    const { server } = this.#deps.profile;
    const pauses = { [server]: this.#deps.pauses() };
    if (isQuick)
      return buildReport(this.#deps.profile, { machine: await this.#checkMachine(true), isQuick, pauses });
    const line = await this.#checkLine();
    // Requests would hang on such a line, and their failures would blame the other server.
    if (line.finding.gravity === 'repair') {
      const machine = await this.#checkMachine(false);
      return buildReport(this.#deps.profile, { machine, isQuick, pairFindings: [line.finding] });
    }
    const clock = await this.#checkClocks();
    const [machine, response] = await Promise.all([
      this.#checkMachine(false),
      this.#deps.rpc.request(
        SUBJECT,
        { about: 'half', version: this.#deps.version } satisfies DoctorRequest,
        MACHINE_CHECK_MS,
      ),
    ]);
    const theirs =
      response.kind === 'silent' && (await this.#hasWrongSecret())
        ? { findings: [], pairFindings: [this.#wrongSecretFinding()] }
        : this.#evaluatePeer(response, line.isReachable);
    const { lock } = this.#deps.profile;
    const lockTest = lock.kind === 'share' ? await this.#checkLock() : null;
    const other = response.kind === 'answered' ? fieldOf(response.value, 'witness') : null;
    const theirPauses = response.kind === 'answered' ? parsePauses(fieldOf(response.value, 'pauses')) : null;
    const pairFindings = [
      clock,
      line.isReachable || response.kind !== 'silent' ? line.finding : null,
      lockTest === null
        ? sameWitnessFinding(machine.witness ?? null, typeof other === 'string' ? other : null)
        : lockFinding(lockTest, dirname(lock.file)),
      ...theirs.pairFindings,
      response.kind === 'answered'
        ? caKeyFinding(server, await this.#deps.caKey(), fieldOf(response.value, 'caKey'))
        : null,
    ];
    // If the other server is not responding, that finding is enough.
    const adminReach = response.kind === 'silent' ? [] : [await this.#checkAdminReach()];
    return buildReport(this.#deps.profile, {
      machine: { ...machine, findings: [...machine.findings, ...adminReach] },
      isQuick,
      peer: theirs.findings.map((one) => ({ ...one, on: otherServer(server) })),
      pairFindings: pairFindings.filter((one) => one !== null),
      pauses: theirPauses === null ? pauses : { ...pauses, [this.#peer]: theirPauses },
      isWhole: response.kind === 'answered',
      freeMs: lockTest?.kind === 'free' ? lockTest.ms : null,
    });
  }

  #checkMachine(isQuick: boolean): Promise<MachineReport> {
    const { healthChecks, certificates, addresses, access, ruleFindings, memory } = this.#deps;
    const profile = this.#deps.running.current;
    const running = { healthChecks: healthChecks(), certificates: certificates(), addresses: addresses() };
    return examineMachine({
      profile,
      running: { ...running, access: access(), ruleFindings, memory: memory() },
      isQuick,
    });
  }

  #inEffect(): Profile {
    const { current } = this.#deps.running;
    return { ...current, peer: { ...current.peer, host: this.#deps.peerHost() } };
  }

  #peerStatus(): Promise<ServerStatus | null> {
    return peerAdminClient({ current: this.#inEffect() }).status();
  }

  /** Returns true if the other server is running with another secret. */
  #hasWrongSecret(): Promise<boolean> {
    return this.#peerStatus().then(
      () => false,
      (error: unknown) => error instanceof AdminError && error.code === 'LS_ADMIN_TOKEN',
    );
  }

  #wrongSecretFinding(): Finding {
    return errorFinding(
      'peer',
      `The ${this.#peer} uses a different pair.secret, so the two servers can't communicate.`,
      'Write the same pair.secret to both profiles, on both machines. Then run systemctl restart lockstep on the machine whose server still uses the old one.',
    );
  }

  /** Checks whether commands on this machine reach the other server, as `lockstep status` requires. */
  async #checkAdminReach(): Promise<Finding> {
    const { peer } = this.#inEffect();
    const status = await this.#peerStatus().catch(() => null);
    return status !== null
      ? okFinding('peer', 'Commands on this machine reach the other server.')
      : warningFinding(
          'peer',
          `Commands on this machine do not reach the ${this.#peer} (${peer.host}:${peer.adminPort}), so lockstep status shows only one server.`,
          `Set admin.host in the profile of the ${this.#peer} to an address that this machine can reach, and check the firewall there.`,
        );
  }

  /** Returns null if the other server is not responding, which another finding reports. */
  async #checkClocks(): Promise<Finding | null> {
    const { rpc, clock } = this.#deps;
    const before = clock.wall();
    const response = await rpc.request(SUBJECT, { about: 'clock' } satisfies DoctorRequest, 2_000);
    const at = response.kind === 'answered' ? fieldOf(response.value, 'at') : null;
    return typeof at === 'number' ? clockFinding((before + clock.wall()) / 2 - at) : null;
  }

  async #checkLine(): Promise<{ finding: Finding; isReachable: boolean }> {
    const { openLineProbe, clock } = this.#deps;
    this.#lineTest ??= new LineTest(openLineProbe(), clock).run().finally(() => (this.#lineTest = null));
    const result = await this.#lineTest;
    const { server, peer, timing, listeners, mqtt, amqp } = this.#inEffect();
    const hasJms = hasJmsListener(listeners);
    const sizeLimits = {
      'mqtt.packetSizeMax': mqtt.packetSizeMax,
      'amqp.messageSizeMax': hasJms ? amqp.messageSizeMax : 0,
      'amqp.transactionSizeMax': hasJms ? amqp.transactionSizeMax : 0,
    };
    const facts = { server, peerHost: peer.host, ackDelayMax: timing.ackDelayMax, sizeLimits };
    return { finding: lineFinding(result, facts), isReachable: result.kind !== 'unreachable' };
  }

  async #checkLock(): Promise<LockTestResult> {
    const { rpc, profile } = this.#deps;
    const held = await rpc.request(SUBJECT, { about: 'hold' } satisfies DoctorRequest, MACHINE_CHECK_MS);
    if (held.kind !== 'answered') return { kind: 'untried', why: held.why };
    const name = String(fieldOf(held.value, 'name'));
    return testLock(dirname(profile.lock.file), name, () =>
      rpc.request(SUBJECT, { about: 'release', name } satisfies DoctorRequest),
    );
  }

  #evaluatePeer(
    response: RpcResult<unknown>,
    isRunning: boolean,
  ): {
    findings: readonly Finding[];
    pairFindings: readonly Finding[];
  } {
    const peer = this.#peer;
    if (response.kind === 'answered') {
      const { findings, says, version } = response.value as {
        findings: readonly Finding[];
        says: EffectiveValues;
        version: string;
      }; // From `#handle` of the other server, which has authenticated itself.
      return {
        findings,
        pairFindings: [...this.#compareProfiles(says, version), this.#compareReleases(version)],
      };
    }
    const todo = `${isRunning ? 'It is running, so check its log and the line' : 'Start it if it is stopped, or check its log and the line'}. Then run lockstep doctor again.`;
    const finding =
      response.kind === 'silent'
        ? errorFinding(
            'peer',
            `The ${peer} is not responding: ${response.why}. Its machine was not checked.`,
            todo,
          )
        : warningFinding(
            'peer',
            `The ${peer} did not check its machine: ${response.why}.`,
            'Run lockstep doctor on its machine too.',
          );
    return { findings: [], pairFindings: [finding] };
  }

  #compareReleases(version: string): Finding {
    return version === this.#deps.version
      ? okFinding('peer', `Both servers run release ${version}.`)
      : warningFinding(
          'peer',
          `The ${this.#deps.profile.server} runs release ${this.#deps.version}, and the ${this.#peer} ${version}.`,
          'Upgrade the older one.',
        );
  }

  /** Returns the values that a server of this release can compare with its own. */
  #valuesFor(version: string = LAST_RELEASE): EffectiveValues {
    const values = effectiveValuesOf(this.#inEffect());
    return version === LAST_RELEASE ? comparableValues(values, this.#deps.running.current) : values;
  }

  #compareProfiles(theirs: EffectiveValues, version: string): Finding[] {
    const profile = this.#inEffect();
    const mine = this.#valuesFor(version);
    const wrong = [
      ...pairMismatches(mine, theirs).map((mismatch) => ({
        ...mismatch,
        of: profile.server,
        other: this.#peer,
      })),
      ...pairMismatches(theirs, mine)
        .filter(({ leaf }) => leaf.option.relation !== 'same' && leaf.option.relation !== 'names')
        .map((mismatch) => ({ ...mismatch, of: this.#peer, other: profile.server })),
    ];
    if (wrong.length === 0) return [okFinding('profiles', 'The profiles of the two servers match.')];
    return wrong.map(({ leaf, there, mine: here, theirs: other, of, other: name }) => {
      const isLong = isCollection(leaf.option);
      return errorFinding(
        'profiles',
        isLong
          ? `${leaf.key} differs between the two profiles.`
          : `${leaf.key} of the ${of} is ${JSON.stringify(here)}, but ${there.key} of the ${name} is ${JSON.stringify(other)}.`,
        'Correct one of them, and run lockstep apply on that server. If both files are on one machine, lockstep profiles check shows the lines.',
      );
    });
  }
}

type ReportInputs = Readonly<{
  machine: MachineReport;
  isQuick: boolean;
  peer?: readonly ServerFinding[];
  pairFindings?: readonly Finding[];
  isWhole?: boolean;
  freeMs?: number | null;
  pauses?: DoctorReport['pauses'];
}>;

function buildReport(
  { server, pair, timing, lock }: Profile,
  { machine, isQuick, peer = [], pairFindings = [], isWhole = false, freeMs = null, pauses }: ReportInputs,
): DoctorReport {
  const own = machine.findings.map((one) => ({ ...one, on: server }));
  const { share, shareMs } = machine;
  const timeouts = pauses === undefined ? [] : [timeoutsFinding({ timing, lock: lock.kind, pauses })];
  return {
    pair: pair.name,
    server,
    isWhole,
    isQuick,
    findings: [
      ...mergeFindings(own, peer),
      ...[...pairFindings, ...timeouts].map((one) => ({ ...one, on: 'pair' as const })),
    ],
    waits: estimateFailovers({ timing, share, shareMs, freeMs }),
    ...(pauses === undefined ? {} : { pauses }),
  };
}

type OfflineOptions = Readonly<{
  isQuick: boolean;
  /** Returns why a start would refuse the profile, or null. Called last, because it may drop root's permissions. */
  whyRefused: () => Promise<string | null>;
  /** The data directory. Its owner runs the server. */
  home: string;
}>;

/** Runs the checks that are possible without a running server. */
export async function examineWithoutServer(
  profile: Profile,
  { isQuick, whyRefused, home }: OfflineOptions,
): Promise<DoctorReport> {
  const machine = await examineMachine({ profile, running: null, isQuick, user: await userOf(home) });
  const refusal = await whyRefused();
  const refused =
    refusal === null
      ? []
      : [
          errorFinding(
            'profiles',
            `This server would not start: ${refusal}`,
            'Fix this error, then start the server.',
          ),
        ];
  const missing = warningFinding(
    'server',
    'No server is running on this machine, so these were not checked: the other server, the lock between the two machines, whether the profiles match, the clocks, and open files.',
    'Start this server and run lockstep doctor again.',
  );
  return buildReport(profile, {
    machine: { ...machine, findings: [...refused, ...machine.findings, missing] },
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
