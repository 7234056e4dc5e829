/**
 * Runs a member, which is a server without a broker. It takes services with `run: one` from a registry, and answers
 * `lockstep` on its own machine. Source: docs/SERVICES.md.
 */
import { randomBytes } from 'node:crypto';
import { hostname } from 'node:os';
import { AdminClient, AdminFault, adminFaults, isToken, openAdmin } from '../../admin/index.ts';
import { errorText, type Clock, type Log } from '../../base/index.ts';
import { tokenFile, authoritiesIn } from '../../io/credentials/index.ts';
import { stopWaiting } from '../../io/side/index.ts';
import { closeRoot, ServerLock } from '../../io/store/index.ts';
import { askForStopTime, madePrivateDirectory, SystemClock } from '../../io/system/index.ts';
import type { PeerQuestions, Registry } from '../../ports/index.ts';
import {
  addressesIn,
  endMsMax,
  ownMemberKey,
  ProfileRefused,
  version,
  type Profile,
} from '../../profile/index.ts';
import { memberId, ServiceRunner } from '../../runtime/services/index.ts';
import { MemberFault, memberFaults, serviceOrderFaults } from '../faults.ts';
import { refused } from '../orders/order.ts';
import { routesWith, type Orders } from '../orders/orders.ts';
import { databaseRegistry, servicePrograms } from '../services/parts.ts';
import { MemberRegistry } from './member-registry.ts';
import type { RunningServer } from '../server.ts';

const ENDED = 0;
/** Timeout for everything else, once the services have stopped. */
const STOP_MS_MAX = 30_000;
/** Always the same object, because another one would count as a new certificate. */
const NO_CERTIFICATE = {};

type MemberRequest = Readonly<{ profile: Profile; log: Log }>;

/** Fulfils when the member is running. Rejects with a coded error if another process is running in its place. */
export async function runMember({ profile, log }: MemberRequest): Promise<RunningServer> {
  const { store, registry, services } = profile;
  const clock = new SystemClock();
  const name = registry.name === '' ? hostname() : registry.name;
  const { port, id, words } = await registryOf(profile, name, clock);
  await madePrivateDirectory(store.path);
  await closeRoot(store.path, log);
  // Takes the lock first, because a second process on the same store would kill the programs of this one.
  const lock = await ServerLock.take(store.path);

  let end: (code: number) => void = () => undefined;
  const done = new Promise<number>((settle) => (end = settle));
  let ending: Promise<void> | null = null;
  const stop = (): Promise<void> => (ending ??= stopped());
  let runner: ServiceRunner | null = null;
  const admin = await openAdmin({
    ...profile.admin,
    secret: ownMemberKey(profile),
    doorkeeper: { byPassword: () => Promise.resolve(null), byToken: () => null },
    certificate: () => NO_CERTIFICATE,
    routes: routesWith(
      {
        'GET /services': () => ({
          isServing: false,
          services: runner?.standings ?? [],
          member: { name, registry: registry.kind, silence: runner?.registrySilence ?? null },
        }),
        'POST /services': ({ type, name: service }) => {
          if (type !== 'move') refuse();
          return runner?.giveUp(service) === true
            ? { kind: 'done' }
            : refused('LS_SERVICE_ELSEWHERE', serviceOrderFaults.LS_SERVICE_ELSEWHERE(name, service));
        },
        'POST /stop': (_, { afterwards }) => {
          afterwards(stop);
          return { pid: process.pid };
        },
      },
      refuse,
    ),
    status: refuse,
    configurations: null,
    version,
    log,
  }).catch(async (failure: unknown) => {
    await lock.release();
    throw failure;
  });
  async function stopped(): Promise<void> {
    stopWaiting();
    askForStopTime(endMsMax(services) + STOP_MS_MAX);
    await runner?.handover.stopServices('all');
    await runner?.close();
    await admin.close();
    await lock.release();
    log.say({ level: 'info', text: 'Stopped: no services are running here' });
    end(ENDED);
  }

  try {
    const rival = await port.join(Object.keys(services)).catch(() => null);
    if (rival !== null) throw new MemberFault('LS_MEMBER_BUSY', memberFaults.LS_MEMBER_BUSY(rival));
  } catch (failure) {
    await Promise.all([port.close(), admin.close(), lock.release()]);
    throw failure;
  }
  runner = new ServiceRunner({
    me: name,
    services,
    leaseMs: registry.lease,
    addresses: {},
    addressMs: 0,
    takesClients: () => false,
    programs: servicePrograms(profile, registry.lease, {
      clock,
      log,
      // Services of a member have no topics.
      roomIn: () => 0,
      publish: () => Promise.resolve(),
    }),
    questions: NOBODY,
    clock,
    log,
    role: () => ({ token: null, isAlone: false, isJoining: false }),
    registry: { port, name: id, heartbeatMs: registry.heartbeat, leaseMs: registry.lease },
    words,
    lackOf: () => null,
    filesOf: () => null,
    tell: () => undefined,
  });
  runner.start();
  const names = Object.keys(services).join(', ');
  log.say({ level: 'info', text: `Member ${name} is ready to run ${names}` });
  return { stop, reload: () => Promise.resolve(), done };
}

/** `id`: identifies the member's rows in the registry. */
async function registryOf(
  profile: Profile,
  name: string,
  clock: Clock,
): Promise<Readonly<{ port: Registry; id: string; words: () => MemberRegistry['words'] }>> {
  const { kind, url, passwordFile, caFile, heartbeat } = profile.registry;
  if (kind !== 'pair')
    return { port: databaseRegistry(profile, kind, { name, pair: '' }), id: name, words: () => ({}) };
  const word = await tokenFile(passwordFile).catch((failure: unknown) => {
    const text = errorText(failure);
    throw new ProfileRefused([{ where: 'registry.passwordFile', code: 'LS_PROFILE_FILE', text }]);
  });
  const known = isToken(word)
    ? // A new token takes effect as soon as it is written to the file.
      {
        secret: '',
        login: async () => ({ token: await tokenFile(passwordFile), ca: await authoritiesIn(caFile) }),
      }
    : ({ secret: word, tls: 'required' } as const);
  const servers = addressesIn(url).map(
    (address) => new AdminClient<Orders>({ ...address, ...known, by: name }),
  );
  const id = memberId(name, randomBytes(6).toString('hex'));
  const port = new MemberRegistry({ me: id, servers, heartbeatMs: heartbeat, clock });
  return { port, id, words: () => port.words };
}

/** Refuses all other requests, because they need a broker. */
const refuse = (): never => {
  throw new AdminFault('LS_ADMIN_MEMBER', adminFaults.LS_ADMIN_MEMBER());
};

/** Takes the place of the other server, which a member does not have. */
const NOBODY: PeerQuestions = {
  answer: () => undefined,
  ask: () => Promise.resolve({ kind: 'silent', why: 'a member has no other server' }),
  fetch: () => Promise.resolve({ kind: 'silent', why: 'a member has no other server' }),
};
