/**
 * Finds free ports for a pair beside others. All ports of a pair are the default ones plus one offset, on both
 * machines. Source: docs/setup/several-pairs.md.
 */
import { createServer } from 'node:net';
import { errorCode } from '../base/index.ts';
import { isLoopbackHost, profileOptions, WITNESS_PORT, type ProfileSummary } from '../profile/index.ts';
import { setupErrors, SetupError } from './errors.ts';

const STEP = 10;
/** Keeps all ports below those that Linux gives to outgoing connections. */
export const PORT_OFFSET_MAX = 20_000;

type Use =
  | 'mqtt'
  | 'mqtts'
  | 'ws'
  | 'wss'
  | 'amqp'
  | 'amqps'
  | 'amqpws'
  | 'amqpwss'
  | 'backchannel'
  | 'admin'
  | 'web';

export function portsAt(offset: number): Readonly<Record<Use, number>> {
  const { listeners, backchannel, admin, web } = profileOptions;
  return {
    mqtt: listeners.mqtt.port.default + offset,
    mqtts: listeners.mqtts.port.default + offset,
    ws: listeners.ws.port.default + offset,
    wss: listeners.wss.port.default + offset,
    amqp: listeners.amqp.port.default + offset,
    amqps: listeners.amqps.port.default + offset,
    amqpws: listeners.amqpws.port.default + offset,
    amqpwss: listeners.amqpwss.port.default + offset,
    backchannel: backchannel.port.default + offset,
    admin: admin.port.default + offset,
    web: web.port.default + offset,
  };
}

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
    hasAmqp = false,
    isFromSeed,
  }: Readonly<{ offset: number; hasTls: boolean; hasAmqp?: boolean; isFromSeed: boolean }>,
  neighbours: Neighbours,
): Promise<void> {
  if (offset === 0 && neighbours.pairs.length === 0) return;
  const { mqtt, mqtts, amqp, amqps, backchannel, admin, web } = portsAt(offset);
  const clients = [hasTls ? mqtts : mqtt, ...(hasAmqp ? [hasTls ? amqps : amqp] : [])];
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
