/**
 * Warms up the code that a server needs for the other server and for its clients. V8 compiles code when it first runs, and
 * optimises it after some thousand calls. A takeover is the worst moment for both. The warm-up uses two whole servers with
 * temporary stores below the server's own, loopback ports that the system chooses, and a share in memory. If it is killed, the
 * next one removes its files.
 */
import { once } from 'node:events';
import { connect } from 'node:net';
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
  /** Returns false as soon as this server is active or stops, because the warm-up must not delay it. */
  shouldContinue: () => boolean;
  /** Returns true if this server has received entries since the last call, or is being synchronised. */
  wasBusy: () => boolean;
  budget?: typeof BUDGET;
  clock: Clock;
  random: Random;
  log: Log;
}>;

/** `messages`: for each client. `workMs` leaves out the pauses, and ends the warm-up on a slow machine or disk. */
const BUDGET = { messages: 4_000, workMs: 20_000, totalMs: 600_000 };
/** The first connection of each client does not pause, so that the standby of a busy pair has at least compiled its code. */
const MESSAGES_OF_CONNECTION = { first: 10, later: 100 };
const PAUSE_MS = 10;
/** Timeout for each part of the warm-up. Nothing depends on a part that is aborted. */
const TIMEOUT_MS = 5_000;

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
  const listeners = [...new Set(deps.protocols)].map((protocol) => scratchListener(protocol, clock));
  try {
    await rm(directory, { recursive: true, force: true });
    return await withScratchPair(
      { profile, directory, listeners, timeoutMs: TIMEOUT_MS, clock, random, log: SILENT },
      () => runClients(deps, listeners),
    );
  } catch (failure) {
    log.write({ level: 'debug', text: `The warm-up was aborted: ${String(failure)}` });
    return 0;
  } finally {
    await rm(directory, { recursive: true, force: true }).catch(() => undefined);
  }
}

async function runClients(deps: WarmUpDeps, listeners: readonly ClientListener[]): Promise<number> {
  const { shouldContinue, wasBusy, clock, random, budget = BUDGET } = deps;
  const due = listeners.flatMap(({ protocol, port }) =>
    CLIENTS[protocol].map((client) => ({ client, port: port ?? 0, messages: 0 })),
  );
  const endAt = clock.now() + budget.totalMs;
  let [total, workMs] = [0, 0];
  const mayWork = (): boolean => shouldContinue() && workMs < budget.workMs && clock.now() < endAt;
  for (let next = due.shift(); next !== undefined && mayWork(); next = due.shift()) {
    const isFirst = next.messages === 0;
    const wanted = Math.min(
      MESSAGES_OF_CONNECTION[isFirst ? 'first' : 'later'],
      budget.messages - next.messages,
    );
    const startAt = clock.now();
    const maySend = (sent: number): boolean => sent < wanted && mayWork() && (isFirst || !wasBusy());
    const sent = await runConnection(next.client, next.port, random.id(), maySend);
    workMs += clock.now() - startAt;
    total += sent;
    next.messages += sent;
    if (next.messages < budget.messages) due.push(next);
    if (sent < wanted)
      do await new Promise<void>((resume) => void clock.after(PAUSE_MS, resume));
      while (wasBusy() && mayWork());
  }
  return total;
}

const scratchListener = (protocol: ProtocolName, clock: Clock): ClientListener =>
  new ClientListener({
    name: protocol,
    protocol,
    topicPrefix: '',
    config: { host: '127.0.0.1', port: 0, proxyProtocol: 'off' },
    certificates: null,
    webSocket: null,
    handshakeTimeoutMs: TIMEOUT_MS,
    limits: new AcceptLimits({ connectionsMax: 10, ratePerAddressMax: 0, rushMs: 0, clock }),
    clock,
    log: SILENT,
  });

/** Sends one message after the other, and fulfils with their number when the connection is closed. */
async function runConnection(
  create: WarmUpClient,
  port: number,
  id: string,
  maySend: (sent: number) => boolean,
): Promise<number> {
  const socket = connect({ host: '127.0.0.1', port, noDelay: true, timeout: TIMEOUT_MS });
  let sent = 0;
  const client = create({
    id,
    write: (bytes) => socket.writable && socket.write(bytes),
    // The client may still have to write its acknowledgement.
    onIdle: () => queueMicrotask(() => (maySend(sent) ? client.send((sent += 1)) : socket.end())),
  });
  socket.on('timeout', () => socket.destroy(new Error(`no answer within ${TIMEOUT_MS} ms`)));
  socket.on('end', () => socket.writableEnded || socket.destroy(new Error('the connection was closed')));
  socket.on('data', (bytes: Buffer) => {
    try {
      client.receive(bytes);
    } catch (cause) {
      socket.destroy(new Error('the answer is malformed', { cause }));
    }
  });
  await once(socket, 'close');
  return sent;
}
