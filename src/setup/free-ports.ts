/**
 * Finds free ports for a pair beside others. All ports of a pair are the default ones plus one offset, on both
 * machines. Source: docs/setup/several-pairs.md.
 */
import { createServer } from 'node:net';
import {
  errorCode,
  JMS_PROTOCOLS,
  LISTENER_KINDS,
  type JmsProtocol,
  type ListenerKind,
} from '../base/index.ts';
import { isLoopbackHost, profileOptions, WITNESS_PORT, type ProfileSummary } from '../profile/index.ts';
import { setupErrors, SetupError } from './errors.ts';

const STEP = 10;
/** Keeps all ports below those that Linux gives to outgoing connections. */
export const PORT_OFFSET_MAX = 20_000;

const PORT_MAX = 65_535;
/** A port that its offset would push beyond that is lowered by this much. */
const WRAP = 52_000;

export function portsAt(
  offset: number,
): Readonly<Record<ListenerKind | 'backchannel' | 'admin' | 'web', number>> {
  const { backchannel, admin, web } = profileOptions;
  const listeners = Object.entries(LISTENER_KINDS).map(([kind, { port }]) => [
    kind,
    port + offset - (port + offset > PORT_MAX ? WRAP : 0),
  ]);
  return {
    ...(Object.fromEntries(listeners) as Record<ListenerKind, number>), // Each kind.
    backchannel: backchannel.port.default + offset,
    admin: admin.port.default + offset,
    web: web.port.default + offset,
  };
}

type ProtocolAnswers = Readonly<Partial<Record<JmsProtocol, string | undefined>>>;

/** Returns the listeners that the answers to `init` ask for, beside that of MQTT. */
export const chosenListeners = (answers: ProtocolAnswers, hasTls: boolean): ListenerKind[] =>
  JMS_PROTOCOLS.filter((name) => answers[name] === 'yes').map((name) =>
    hasTls ? (`${name}s` as const) : name,
  );

export type Neighbours = Readonly<{
  /** The other pairs of this machine, running or not. */
  pairs: readonly ProfileSummary[];
  isListening: (port: number) => Promise<boolean>;
}>;

/** Returns the lowest offset at which no port is taken, including those of listeners that are off for now. */
export async function freeOffset(neighbours: Neighbours): Promise<number> {
  for (let offset = STEP; offset <= PORT_OFFSET_MAX; offset += STEP) {
    const ports = Object.values(portsAt(offset));
    if (!ports.includes(WITNESS_PORT) && (await takenPortLines(ports, neighbours)).length === 0)
      return offset;
  }
  const remedy = 'No other ports are free either. Use another machine';
  throw new SetupError('LS_SETUP_PORTS', setupErrors.LS_SETUP_PORTS([], remedy));
}

/**
 * Rejects if a port that the new pair opens is taken. `isFromSeed`: the other machine has chosen the ports. A
 * machine's only pair always gets the default ports, because it may be about to replace another broker.
 */
export async function checkPorts(
  {
    offset,
    hasTls,
    answers = {},
    isFromSeed,
  }: Readonly<{ offset: number; hasTls: boolean; answers?: ProtocolAnswers; isFromSeed: boolean }>,
  neighbours: Neighbours,
): Promise<void> {
  if (offset === 0 && neighbours.pairs.length === 0) return;
  const { backchannel, admin, web, ...ports } = portsAt(offset);
  const clients = [
    hasTls ? ports.mqtts : ports.mqtt,
    ...chosenListeners(answers, hasTls).map((kind) => ports[kind]),
  ];
  const found = await takenPortLines([...clients, backchannel, admin, web], neighbours);
  if (found.length === 0) return;
  const flag = `--port-offset ${await freeOffset(neighbours)}`;
  const remedy = isFromSeed
    ? `Free these ports, or remove the new pair on the other machine (docs/setup/several-pairs.md) and run lockstep init there again with ${flag}, whose ports are free here`
    : `Use ${flag}, whose ports are free`;
  throw new SetupError('LS_SETUP_PORTS', setupErrors.LS_SETUP_PORTS(found, remedy));
}

/** Returns a line for each port that is taken. */
async function takenPortLines(
  ports: readonly number[],
  { pairs, isListening }: Neighbours,
): Promise<string[]> {
  const lines: string[] = [];
  for (const port of ports) {
    const owner = pairs.find((pair) => pair.ports.includes(port));
    if (owner !== undefined)
      lines.push(`${port} belongs to ${owner.name === '' ? 'another server' : `the pair ${owner.name}`}`);
    else if (await isListening(port)) lines.push(`${port} is used by another program`);
  }
  return lines;
}

/** Tries a port on all addresses. Only a pair on a single machine shares ports, so it tries its own `host`. */
export const listeningAt =
  (host: string): Neighbours['isListening'] =>
  (port) =>
    new Promise((settle) => {
      const probe = createServer((socket) => socket.destroy());
      probe.once('error', (error) => settle(errorCode(error) === 'EADDRINUSE'));
      probe.listen({ port, ...(isLoopbackHost(host) ? { host } : {}) }, () =>
        probe.close(() => settle(false)),
      );
    });
