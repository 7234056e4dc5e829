/**
 * Warms up the code that a server needs for the other server and for its clients. V8 compiles code when it first runs, and
 * optimises it after some thousand calls. A takeover is the worst moment for both. The warm-up uses two whole servers with
 * temporary stores below the server's own, loopback ports that the system chooses, and a share in memory. If it is killed, the
 * next one removes its files.
 */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import type { Clock, Log, ProtocolName, Random } from '../../base/index.ts';
import { AcceptLimits, ClientListener } from '../../io/net/index.ts';
import { rm } from '../../io/side-process/index.ts';
import type { Profile } from '../../profile/index.ts';
import { CLIENTS, type WarmUpClient } from './clients.ts';
import { withScratchPair } from './scratch-pair.ts';

export type WarmUpDeps = Readonly<{
  profile: Pick<Profile, 'mqtt' | 'amqp' | 'access' | 'timing'> &
    Readonly<{ store: Pick<Profile['store'], 'path'> }>;
  /** Those of this server's listeners. */
  protocols: readonly ProtocolName[];
  /** The warm-up ends as soon as this server is active or stops, because it must not delay either. */
  role: () => 'standby' | 'active' | 'stopping';
  /** Returns true if this server has received entries since the last call, is being synchronised, or is about to take over. */
  wasBusy: () => boolean;
  budget?: typeof BUDGET;
  clock: Clock;
  random: Random;
  log: Log;
}>;

/** `messages`: for each client. `workMs` leaves out the pauses, and ends the warm-up on a slow machine or disk. */
const BUDGET = { messages: 4_000, workMs: 20_000, totalMs: 600_000 };
/**
 * The first connections of each client do not pause, so that the standby of a busy pair has at least compiled its code,
 * also that for a client that returns.
 */
const FIRST = { connections: 10, messages: 3 };
const LATER_MESSAGES = 100;
/** After a takeover, the temporary pair stays idle for this long. Closing it would delay the clients that return. */
const LINGER_MS = 3_000;
const PAUSE_MS = 10;
/** Timeout for each part of the warm-up. Nothing depends on a part that is aborted. */
const TIMEOUT_MS = 5_000;

const HOST = '127.0.0.1';

/** The warm-up's own connection. Its listeners need no login, so they accept no other. */
type OwnConnection = { socket: Socket | null };

const SILENT: Log = { write: () => undefined };

/**
 * Fulfils with the number of messages that were sent and consumed. Never rejects, because code that the warm-up does not
 * reach is compiled when it is needed.
 */
export async function warmUpServer(deps: WarmUpDeps): Promise<number> {
  const { profile, clock, random, log } = deps;
  // Keeps compiled code in memory. V8 otherwise discards functions that were not called for a while.
  setFlagsFromString('--no-flush-bytecode');
  const directory = join(profile.store.path, 'rehearsal');
  const own: OwnConnection = { socket: null };
  const listeners = [...new Set(deps.protocols)].map((protocol) => scratchListener(protocol, own, clock));
  try {
    await rm(directory, { recursive: true, force: true });
    return await withScratchPair(
      { profile, directory, listeners, timeoutMs: TIMEOUT_MS, clock, random, log: SILENT },
      () => runClients(deps, listeners, own),
    );
  } catch (failure) {
    log.write({ level: 'debug', text: `The warm-up was aborted: ${String(failure)}` });
    return 0;
  } finally {
    await rm(directory, { recursive: true, force: true }).catch(() => undefined);
  }
}

async function runClients(
  deps: WarmUpDeps,
  listeners: readonly ClientListener[],
  own: OwnConnection,
): Promise<number> {
  const { role, wasBusy, clock, random, budget = BUDGET } = deps;
  const due = listeners.flatMap(({ protocol, port }) =>
    CLIENTS[protocol].map((client) => ({ client, port: port ?? 0, messages: 0 })),
  );
  const endAt = clock.now() + budget.totalMs;
  let [total, workMs] = [0, 0];
  const pause = (): Promise<void> => new Promise((resume) => void clock.after(PAUSE_MS, resume));
  const mayWork = (): boolean => role() === 'standby' && workMs < budget.workMs && clock.now() < endAt;
  for (let next = due.shift(); next !== undefined && mayWork(); next = due.shift()) {
    const isFirst = next.messages < FIRST.connections * FIRST.messages;
    const wanted = Math.min(isFirst ? FIRST.messages : LATER_MESSAGES, budget.messages - next.messages);
    const startAt = clock.now();
    const maySend = (sent: number): boolean => sent < wanted && mayWork() && (isFirst || !wasBusy());
    own.socket = connect({ host: HOST, port: next.port, noDelay: true, timeout: TIMEOUT_MS });
    const sent = await runConnection(next.client, own.socket, random.id(), maySend);
    workMs += clock.now() - startAt;
    total += sent;
    next.messages += sent;
    if (next.messages < budget.messages) due.push(next);
    if (sent < wanted)
      do await pause();
      while (wasBusy() && mayWork());
  }
  for (const until = clock.now() + LINGER_MS; role() === 'active' && clock.now() < until;) await pause();
  return total;
}

const scratchListener = (protocol: ProtocolName, own: OwnConnection, clock: Clock): ClientListener =>
  new ClientListener({
    name: protocol,
    protocol,
    topicPrefix: '',
    config: { host: HOST, port: 0, proxyProtocol: 'off' },
    certificates: null,
    webSocket: null,
    handshakeTimeoutMs: TIMEOUT_MS,
    accepts: ({ remoteAddress, remotePort }) =>
      remoteAddress === HOST && own.socket?.destroyed === false && remotePort === own.socket.localPort,
    limits: new AcceptLimits({ connectionsMax: 10, ratePerAddressMax: 0, rushMs: 0, clock }),
    clock,
    log: SILENT,
  });

/** Sends one message after the other, and fulfils with their number when the connection is closed. */
async function runConnection(
  create: WarmUpClient,
  socket: Socket,
  id: string,
  maySend: (sent: number) => boolean,
): Promise<number> {
  let sent = 0;
  /** An exception would otherwise end the server. */
  const guarded = (step: () => unknown): void => {
    try {
      step();
    } catch (cause) {
      socket.destroy(new Error('a client has failed', { cause }));
    }
  };
  const next = (): unknown => (maySend(sent) ? client.send((sent += 1)) : socket.end());
  socket.on('timeout', () => socket.destroy(new Error(`no answer within ${TIMEOUT_MS} ms`)));
  socket.on('end', () => socket.writableEnded || socket.destroy(new Error('the connection was closed')));
  const client = create({
    id,
    write: (bytes) => socket.writable && socket.write(bytes),
    // The client may still have to write its acknowledgement.
    onIdle: () => queueMicrotask(() => guarded(next)),
  });
  socket.on('data', (bytes: Buffer) => guarded(() => client.receive(bytes)));
  await once(socket, 'close');
  return sent;
}
