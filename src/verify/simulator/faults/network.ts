/**
 * Faults of the connections between the servers, the gateway and the clients. A connection that is cut goes
 * silent, and neither end is notified.
 */
import { SERVERS } from '../../../base/index.ts';
import { repeat, type FaultAction } from './fault.ts';

export const cut: FaultAction = ({ pair, later }) => {
  pair.network.cut();
  later(() => pair.network.heal());
};

export const cutOneWay: FaultAction = ({ pair, server, later }) => {
  pair.network.cutOneWay(server);
  later(() => pair.network.heal());
};

export const resetChannel: FaultAction = ({ pair }) => pair.network.reset('the connection was reset');

export const channelLostForOne: FaultAction = ({ pair, server }) => pair.network.loseFor(server);

export const slowChannel: FaultAction = ({ pair, random, later }) => {
  pair.network.slow(10 ** (1 + random.unit() * 2));
  later(() => pair.network.slow(1));
};

/** What a slow line carries in one `peerTimeout`. Little, so that a message that takes long is still cheap. */
const SLOW_BYTES = { min: 20_000, max: 200_000 };
/** Progress is reported for whole parts, so a line must carry this much in one `ackTimeout` (docs/operate/recovery.md). */
const PROGRESS_BYTES = 16 * 1024;

/** The line has little bandwidth. Usually a message follows that takes longer than one of the timeouts. */
export const slowLine: FaultAction = ({ world, pair: { network, timing }, random, later }) => {
  const { peerTimeout, ackTimeout, ackDelayMax, pingInterval } = timing;
  const bytes = SLOW_BYTES.min * (SLOW_BYTES.max / SLOW_BYTES.min) ** random.unit();
  const bytesPerMs = Math.max(bytes / peerTimeout, PROGRESS_BYTES / ackTimeout);
  network.limit(1000 * bytesPerMs);
  network.delay((random.unit() * pingInterval) / 8);
  const lineMs = random.oneOf([0, peerTimeout, ackTimeout, ackDelayMax]) * (0.5 + 1.5 * random.unit());
  world.publishLarge(lineMs * bytesPerMs);
  later(() => {
    network.limit(null);
    network.delay(0);
  });
};

/** The path has a wrong MTU. Heartbeats get through, but the message that follows does not. */
export const largePacketsDropped: FaultAction = ({ world, pair, random, later }) => {
  const bytes = random.oneOf([500, 1_400, 8_950]);
  pair.network.dropAbove(bytes);
  world.publishLarge(bytes * random.oneOf([1, 5]));
  later(() => pair.network.dropAbove(null));
};

export const repeatedResets: FaultAction = (args) =>
  repeat(args, args.pair.timing.ackTimeout * (0.1 + 1.4 * args.random.unit()), () => resetChannel(args));

/**
 * Cuts one server off from its peer and the gateway, and usually also from the share and the clients. Source:
 * PROTOCOL.md §4.1.
 */
export const isolate: FaultAction = ({ pair, machine, server, random, later }) => {
  pair.network.cut();
  machine.gateway.isSilent = true;
  if (random.chance(0.7)) pair.lockBackend.hang([server]);
  if (random.chance(0.7)) machine.port.block();
  later(() => {
    pair.network.heal();
    machine.gateway.isSilent = false;
    pair.lockBackend.heal([server]);
    machine.port.unblock();
  });
};

export const gatewaySilent: FaultAction = ({ pair, random, machine, later }) => {
  const silent = random.chance(0.5) ? [machine] : SERVERS.map((name) => pair.machines[name]);
  for (const one of silent) one.gateway.isSilent = true;
  later(() => {
    for (const one of silent) one.gateway.isSilent = false;
  });
};

/**
 * Cuts only one server off from the gateway or the share. Nobody else notices: the pair works as before, but
 * would not survive the loss of the other server. Source: PROTOCOL.md §4.
 */
export const outOfReach: FaultAction = ({ pair, machine, server, random, later }) => {
  if (random.chance(0.5)) {
    machine.gateway.isSilent = true;
    later(() => (machine.gateway.isSilent = false));
  } else {
    pair.lockBackend.hang([server]);
    later(() => pair.lockBackend.heal([server]));
  }
};

/**
 * Cuts a random selection of the connections between primary, secondary, gateway and clients, each in one
 * direction or both.
 */
export const partition: FaultAction = ({ pair, random, later }) => {
  for (const name of SERVERS) {
    const { gateway, port } = pair.machines[name];
    if (random.chance(0.4)) pair.network.cutOneWay(name);
    const toGateway = random.oneOf(['open', 'open', 'cut', 'answersLost'] as const);
    gateway.isSilent = toGateway !== 'open';
    if (toGateway === 'cut') pair.lockBackend.hang([name]);
    if (toGateway === 'answersLost') pair.lockBackend.dropResponses([name]);
    port.block(random.oneOf([[], [], ['toServer'], ['toClient'], ['toServer', 'toClient']] as const));
  }
  later(() => {
    pair.network.heal();
    pair.lockBackend.heal();
    for (const name of SERVERS) {
      pair.machines[name].gateway.isSilent = false;
      pair.machines[name].port.unblock();
    }
  });
};
