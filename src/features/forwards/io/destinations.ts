/**
 * Creates the connections to all kinds of destination: brokers, PostgreSQL and HTTP services. Source:
 * features/forwards/ports.ts.
 */
import { errorCode } from '../../../base/index.ts';
import { destinationKindOf, type ForwardFailure } from '../core/index.ts';
import type { ByteStream, StreamEvents } from '../../../ports/index.ts';
import type { BatchDestination, Forwarding, ForwardTarget } from '../ports.ts';
import { SocketStream } from '../../../io/net/index.ts';
import type { TlsFiles } from '../../../io/postgres/index.ts';
import { connectToDestination, hostPortOf, readForwardTlsFiles } from './connect.ts';
import { credentialsFor } from './credentials.ts';
import { HttpDestination } from './http-destination.ts';
import { PayloadEncoder } from './payload-encoder.ts';
import { PostgresDestination } from './postgres-destination.ts';
import { connectionFailure, fileFailure, setupFailure } from './failures.ts';

/** A reachable machine responds much faster. */
const CONNECT_MS = 10_000;

export type ForwardingDeps = Readonly<{
  /**
   * Returns the identifier of the pair, as in its record. A pair that is created again must not continue from the
   * previous pair's position.
   */
  pairId: () => string;
}>;

export function openForwarding({ pairId }: ForwardingDeps): Forwarding {
  /** When a service that has asked for a pause may be called again, by address (ms since 1970). */
  const pausedUntil = new Map<string, number>();
  const payloads = new PayloadEncoder();
  const createDestination = (target: ForwardTarget): HttpDestination | PostgresDestination => {
    switch (destinationKindOf(target.address)) {
      case 'http':
        return new HttpDestination(target, payloads, pausedUntil);
      case 'sql':
        return new PostgresDestination(target, payloads, pairId);
      case 'mqtt':
      case 'amqp':
      case null:
        throw new TypeError('this kind of destination takes no batches');
    }
  };
  return {
    dial: (target, events) => guarded(target, () => dial(target, events)),
    credentials: (target) => guarded(target, () => credentialsFor(target, Date.now())),
    batchDestination: (target) => guardedDestination(target, () => createDestination(target)),
  };
}

async function dial(
  { forward, address }: ForwardTarget,
  events: StreamEvents,
): Promise<ByteStream | ForwardFailure> {
  const hostPort = hostPortOf(address);
  const tls = hostPort.isSecured ? await readForwardTlsFiles(forward).catch(fileFailure) : null;
  if (tls !== null && 'kind' in tls) return tls;
  try {
    const timeoutMs = Math.min(CONNECT_MS, forward.ackTimeout);
    const socket = await connectToDestination(hostPort, { tls, alpn: forward.mqtt.alpn, timeoutMs });
    const transport = tls === null ? 'tcp' : 'tls';
    const stream = new SocketStream(socket, { transport, remote: hostPort.name, certificateName: null });
    stream.setHandlers(events);
    return stream;
  } catch (error) {
    return connectionFailure(hostPort.name, error);
  }
}

/** Connects, with TLS if the address says so, and sends nothing. Returns null if that works. */
export async function connectOnce(
  address: string,
  files: TlsFiles,
  alpn = '',
): Promise<ForwardFailure | null> {
  const hostPort = hostPortOf(address);
  try {
    const tls = hostPort.isSecured ? files : null;
    (await connectToDestination(hostPort, { tls, alpn, timeoutMs: CONNECT_MS })).destroy();
    return null;
  } catch (error) {
    return connectionFailure(hostPort.name, error);
  }
}

/** The same with the files of a forward. Never rejects. */
export const checkReachable = (target: ForwardTarget): Promise<ForwardFailure | null> =>
  guarded(target, async () => {
    const { forward, address } = target;
    const files = await readForwardTlsFiles(forward).catch(fileFailure);
    return 'kind' in files ? files : connectOnce(address, files, forward.mqtt.alpn);
  });

/** Turns any error into a failure. The error's text is left out, because it may quote the address or a file. */
async function guarded<T>({ address }: ForwardTarget, call: () => Promise<T>): Promise<T | ForwardFailure> {
  if (!URL.canParse(address))
    return setupFailure('the address is not a valid URL', 'Correct the address in `to`');
  try {
    return await call();
  } catch (error) {
    const name = errorCode(error) ?? (error instanceof Error ? error.name : 'unknown');
    return setupFailure(
      `an unexpected error has occurred (${name})`,
      'Check the settings of this forward. If they are right, report this as a bug',
    );
  }
}

function guardedDestination(
  target: ForwardTarget,
  make: () => HttpDestination | PostgresDestination,
): BatchDestination {
  let made: HttpDestination | PostgresDestination | undefined;
  const destination = (): HttpDestination | PostgresDestination => (made ??= make());
  const dryRun: BatchDestination['dryRun'] = (message) =>
    guarded(target, async () => {
      const current = destination();
      return current instanceof PostgresDestination ? current.dryRun(message) : { kind: 'moved' };
    });
  const keepsPosition = destinationKindOf(target.address) === 'sql' && target.forward.sql.marks;
  return {
    open: () => guarded(target, () => destination().open()),
    put: (...terms) => guarded(target, () => destination().put(...terms)),
    ...(keepsPosition ? { dryRun } : {}),
    test: () => guarded(target, () => destination().test()),
    close: async () => made?.close().catch(() => undefined),
  };
}
