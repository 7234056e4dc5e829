/**
 * Creates the connections to all kinds of destination: MQTT brokers, PostgreSQL and HTTP services. Source:
 * ports/forwarding.ts.
 */
import { errorCode } from '../../base/index.ts';
import { kindOf, type Trouble } from '../../core/forwards/index.ts';
import type { ByteStream, FarSide, Forwarding, StreamEvents, Target } from '../../ports/index.ts';
import { SocketStream } from '../net/index.ts';
import { connected, placeOf, tlsFiles } from './connecting.ts';
import { credentialsFor } from './credentials.ts';
import { HttpSide } from './http-side.ts';
import { Payloads } from './payload.ts';
import { SqlSide } from './sql-side.ts';
import { connectionTrouble, fileTrouble, setUp } from './trouble.ts';

/** A reachable machine responds much faster. */
const CONNECT_MS = 10_000;

export type ForwardingParts = Readonly<{
  /**
   * Returns the identifier of the pair, as in its record. A pair that is created again must not continue from the
   * previous pair's position.
   */
  pairId: () => string;
}>;

export function openForwarding({ pairId }: ForwardingParts): Forwarding {
  /** When a service that has asked for a pause may be called again, by address (ms since 1970). */
  const pauses = new Map<string, number>();
  const payloads = new Payloads();
  const createDestination = (target: Target): HttpSide | SqlSide => {
    switch (kindOf(target.address)) {
      case 'http':
        return new HttpSide(target, payloads, pauses);
      case 'sql':
        return new SqlSide(target, payloads, pairId);
      case 'mqtt':
      case null:
        throw new TypeError('this kind of destination takes no batches');
    }
  };
  return {
    dial: (target, events) => guarded(target, () => dial(target, events)),
    credentials: (target) => guarded(target, () => credentialsFor(target, Date.now())),
    farSide: (target) => guardedSide(target, () => createDestination(target)),
    reach: async (target) => (await guarded(target, () => reach(target)))?.why ?? null,
  };
}

async function dial({ forward, address }: Target, events: StreamEvents): Promise<ByteStream | Trouble> {
  const place = placeOf(address);
  const tls = place.isSecured ? await tlsFiles(forward).catch(fileTrouble) : null;
  if (tls !== null && 'kind' in tls) return tls;
  try {
    const timeoutMs = Math.min(CONNECT_MS, forward.ackTimeout);
    const socket = await connected(place, { tls, alpn: forward.mqtt.alpn, timeoutMs });
    const transport = tls === null ? 'tcp' : 'tls';
    const stream = new SocketStream(socket, { transport, remote: place.name, certificateName: null });
    stream.tell(events);
    return stream;
  } catch (error) {
    return connectionTrouble(place.name, error);
  }
}

async function reach({ address }: Target): Promise<Trouble | null> {
  const place = placeOf(address);
  try {
    (await connected(place, { tls: null, timeoutMs: CONNECT_MS })).destroy();
    return null;
  } catch (error) {
    return connectionTrouble(place.name, error);
  }
}

/** Turns any error into a failure. The error's text is left out, because it may quote the address or a file. */
async function guarded<T>({ address }: Target, call: () => Promise<T>): Promise<T | Trouble> {
  if (!URL.canParse(address)) return setUp('the address is not a valid URL', 'Correct the address in `to`');
  try {
    return await call();
  } catch (error) {
    const name = errorCode(error) ?? (error instanceof Error ? error.name : 'unknown');
    return setUp(
      `an unexpected error has occurred (${name})`,
      'Check the settings of this forward. If they are right, report this as a bug',
    );
  }
}

function guardedSide(target: Target, make: () => HttpSide | SqlSide): FarSide {
  let made: HttpSide | SqlSide | undefined;
  const side = (): HttpSide | SqlSide => (made ??= make());
  const dryRun: FarSide['dryRun'] = (message) =>
    guarded(target, async () => {
      const far = side();
      return far instanceof SqlSide ? far.dryRun(message) : { kind: 'moved' };
    });
  const keepsPosition = kindOf(target.address) === 'sql' && target.forward.sql.marks;
  return {
    open: () => guarded(target, () => side().open()),
    put: (batch, after, refused) => guarded(target, () => side().put(batch, after, refused)),
    ...(keepsPosition ? { dryRun } : {}),
    test: () => guarded(target, () => side().test()),
    close: async () => made?.close().catch(() => undefined),
  };
}
