/**
 * Runs a member, which is a server without a broker. It takes services with `run: one` from a registry, and answers
 * `lockstep` on its own machine. Source: docs/features/services.md.
 */
import { randomBytes } from 'node:crypto';
import { hostname } from 'node:os';
import { AdminClient, AdminError, adminErrors, isToken, openAdmin } from '../../../../admin/index.ts';
import { errorText, type Clock, type Log } from '../../../../base/index.ts';
import { readTokenFile, authoritiesIn } from '../../../../io/credentials/index.ts';
import { stopWaiting } from '../../../../io/side-process/index.ts';
import { restrictStorePermissions, ServerLock } from '../../../../io/store/index.ts';
import { extendSystemdTimeout, SystemClock } from '../../../../io/system/index.ts';
import type { PeerRpc } from '../../../../ports/index.ts';
import type { ServiceRegistry } from '../../ports/index.ts';
import {
  addressesIn,
  serviceStopMsMax,
  ownMemberKey,
  InvalidProfileError,
  version,
  type Profile,
} from '../../../../profile/index.ts';
import { memberId, ServiceRunner } from '../../runtime/index.ts';
import { MemberError, memberErrors, serviceApiErrors } from '../../../../server/errors.ts';
import { refusedResult } from '../../../../server/api/admin-endpoint.ts';
import { routesWith, type Endpoints } from '../../../../server/api/endpoints.ts';
import { databaseRegistry, servicePrograms } from '../index.ts';
import { MemberRegistry } from './member-registry.ts';
import type { RunningServer } from '../../../../server/server.ts';
import { makePrivateDirectory } from '../../../../io/platform/index.ts';

const EXIT_OK = 0;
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
  const { port, id, overrides } = await registryOf(profile, name, clock);
  await makePrivateDirectory(store.path);
  await restrictStorePermissions(store.path, log);
  // Takes the lock first, because a second process on the same store would kill the programs of this one.
  const lock = await ServerLock.take(store.path);

  const { promise: done, resolve: end } = Promise.withResolvers<number>();
  let stopping: Promise<void> | null = null;
  const stop = (): Promise<void> => (stopping ??= stopped());
  let runner: ServiceRunner | null = null;
  const admin = await openAdmin({
    ...profile.admin,
    clock,
    secret: ownMemberKey(profile),
    operatorAuthenticator: { byPassword: () => Promise.resolve(null), byToken: () => null },
    certificate: () => NO_CERTIFICATE,
    routes: routesWith(
      {
        'GET /services': () => ({
          isServing: false,
          services: runner?.statuses ?? [],
          member: { name, registry: registry.kind, silence: runner?.registryFailure ?? null },
        }),
        'POST /services': ({ type, name: service }) => {
          if (type !== 'move') refuse();
          return runner?.giveUp(service) === true
            ? { kind: 'done' }
            : refusedResult('LS_SERVICE_ELSEWHERE', serviceApiErrors.LS_SERVICE_ELSEWHERE(name, service));
        },
        'POST /stop': (_, { afterResponse }) => {
          afterResponse(stop);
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
    extendSystemdTimeout(serviceStopMsMax(services) + STOP_MS_MAX);
    await runner?.handover.stopServices('all');
    await runner?.close();
    await admin.close();
    await lock.release();
    log.write({ level: 'info', text: 'Stopped: no services are running here' });
    end(EXIT_OK);
  }

  try {
    const rival = await port.join(Object.keys(services)).catch(() => null);
    if (rival !== null) throw new MemberError('LS_MEMBER_BUSY', memberErrors.LS_MEMBER_BUSY(rival));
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
      payloadBytesMax: () => 0,
      publish: () => Promise.resolve(null),
    }),
    rpc: NO_PEER,
    clock,
    log,
    role: () => ({ token: null, isAlone: false, isJoining: false }),
    registry: { port, name: id, heartbeatMs: registry.heartbeat, leaseMs: registry.lease },
    overrides,
    unmetNeedOf: () => null,
    filesOf: () => null,
    emit: () => undefined,
  });
  runner.start();
  const names = Object.keys(services).join(', ');
  log.write({ level: 'info', text: `Member ${name} is ready to run ${names}` });
  return { stop, reload: () => Promise.resolve(), done };
}

/** `id`: identifies the member's rows in the registry. */
async function registryOf(
  profile: Profile,
  name: string,
  clock: Clock,
): Promise<Readonly<{ port: ServiceRegistry; id: string; overrides: () => MemberRegistry['overrides'] }>> {
  const { kind, url, passwordFile, caFile, heartbeat } = profile.registry;
  if (kind !== 'pair')
    return { port: databaseRegistry(profile, kind, { name, pair: '' }), id: name, overrides: () => ({}) };
  const credential = await readTokenFile(passwordFile).catch((failure: unknown) => {
    const text = errorText(failure);
    throw new InvalidProfileError([{ where: 'registry.passwordFile', code: 'LS_PROFILE_FILE', text }]);
  });
  const known = isToken(credential)
    ? // A new token takes effect as soon as it is written to the file.
      {
        secret: '',
        login: async () => ({ token: await readTokenFile(passwordFile), ca: await authoritiesIn(caFile) }),
      }
    : { secret: credential };
  const servers = addressesIn(url).map(
    (address) => new AdminClient<Endpoints>({ ...address, ...known, by: name }),
  );
  const id = memberId(name, randomBytes(6).toString('hex'));
  const port = new MemberRegistry({ me: id, servers, heartbeatMs: heartbeat, clock });
  return { port, id, overrides: () => port.overrides };
}

/** Refuses all other requests, because they need a broker. */
const refuse = (): never => {
  throw new AdminError('LS_ADMIN_MEMBER', adminErrors.LS_ADMIN_MEMBER());
};

/** Takes the place of the other server, which a member does not have. */
const NO_PEER: PeerRpc = {
  handle: () => undefined,
  request: () => Promise.resolve({ kind: 'silent', why: 'a member has no other server' }),
  fetch: () => Promise.resolve({ kind: 'silent', why: 'a member has no other server' }),
};
