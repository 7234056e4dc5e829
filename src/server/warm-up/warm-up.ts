/**
 * Warms up the code that a server needs for the other server and for its first clients. V8 reads and compiles code when
 * it first runs, and a takeover is the worst moment for that. The warm-up uses two whole servers with temporary stores
 * below the server's own, a loopback port that the system chooses, and a share in memory. If it is killed, the next one
 * removes its files.
 */
import { once } from 'node:events';
import { connect } from 'node:net';
import { join } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import type { Clock, Log, Random } from '../../base/index.ts';
import { AcceptLimits, ClientListener } from '../../io/net/index.ts';
import { rm } from '../../io/side-process/index.ts';
import type { Profile } from '../../profile/index.ts';
import { withScratchPair } from './scratch-pair.ts';

export type WarmUpDeps = Readonly<{
  profile: Pick<Profile, 'mqtt' | 'amqp' | 'access' | 'timing'> &
    Readonly<{ store: Pick<Profile['store'], 'path'> }>;
  /** Returns false as soon as this server is active or stops, because the warm-up must not delay it. */
  shouldContinue: () => boolean;
  clock: Clock;
  random: Random;
  log: Log;
}>;

/** Enough rounds for V8 to compile the code and to have seen each lookup twice. */
const ROUNDS = 10;
/** Timeout for each part of the warm-up. Nothing depends on a part that is aborted. */
const TIMEOUT_MS = 5_000;

/**
 * Packets of MQTT 3.1.1 and 5.0: a durable session, its subscription, and a message with each QoS, the last one
 * released. The server answers each packet.
 */
const SCRIPTS: readonly (readonly string[])[] = [
  [
    '100e 0004 4d515454 04 00 003c 0002 7231',
    '8206 0001 0001 74 01',
    '3004 0001 74 78',
    '3206 0001 74 0001 78',
    '3406 0001 74 0002 78',
    '6202 0002',
  ],
  [
    '1014 0004 4d515454 05 00 003c 05 11 0000003c 0002 7232',
    '8207 0001 00 0001 74 01',
    '3005 0001 74 00 78',
    '3207 0001 74 0001 00 78',
    '3407 0001 74 0002 00 78',
    '6202 0002',
  ],
];

const SILENT: Log = { write: () => undefined };

/**
 * Fulfils with the number of messages that were received and sent. Never rejects, because code that the warm-up does
 * not reach is compiled when it is needed.
 */
export async function warmUpServer(
  deps: WarmUpDeps,
): Promise<Readonly<{ messagesIn: number; messagesOut: number }>> {
  // Keeps compiled code in memory. V8 otherwise discards functions that were not called for a while.
  setFlagsFromString('--no-flush-bytecode');
  const directory = join(deps.profile.store.path, 'rehearsal');
  try {
    await rm(directory, { recursive: true, force: true });
    return await runRounds(deps, directory);
  } catch (failure) {
    deps.log.write({ level: 'debug', text: `The rehearsal was aborted: ${String(failure)}` });
    return { messagesIn: 0, messagesOut: 0 };
  } finally {
    await rm(directory, { recursive: true, force: true }).catch(() => undefined);
  }
}

function runRounds({ profile, shouldContinue, clock, random }: WarmUpDeps, directory: string) {
  const listener = scratchListener(clock);
  const deps = { profile, directory, listener, timeoutMs: TIMEOUT_MS, clock, random, log: SILENT };
  return withScratchPair(deps, async ({ connections }) => {
    for (let round = 0; round < ROUNDS; round += 1)
      for (const script of SCRIPTS) if (shouldContinue()) await runClient(listener.port ?? 0, script);
    const { messagesIn, messagesOut } = connections.stats();
    return { messagesIn, messagesOut };
  });
}

const scratchListener = (clock: Clock): ClientListener =>
  new ClientListener({
    name: 'mqtt',
    protocol: 'mqtt',
    topicPrefix: '',
    config: { host: '127.0.0.1', port: 0, proxyProtocol: 'off' },
    certificates: null,
    webSocket: null,
    handshakeTimeoutMs: TIMEOUT_MS,
    limits: new AcceptLimits({ connectionsMax: 10, ratePerAddressMax: 0, rushMs: 0, clock }),
    clock,
    log: SILENT,
  });

/** Sends the packets and waits for an answer to each. Fulfils when the connection is closed. */
async function runClient(port: number, packets: readonly string[]): Promise<void> {
  const socket = connect({ host: '127.0.0.1', port, noDelay: true });
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  try {
    await once(socket, 'connect', { signal });
    for (const packet of packets) {
      socket.write(Buffer.from(packet.replaceAll(' ', ''), 'hex'));
      await once(socket, 'data', { signal });
    }
    socket.end();
    await once(socket, 'close', { signal });
  } finally {
    socket.destroy();
  }
}
