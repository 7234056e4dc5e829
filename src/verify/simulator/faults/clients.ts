/** Faults of clients and their connections to the servers. */
import type { FaultAction } from './fault.ts';

export const clientsCutOff: FaultAction = ({ machine, later }) => {
  machine.port.block();
  later(() => machine.port.unblock());
};

export const cablePulled: FaultAction = ({ machine, later }) => {
  machine.port.unplug();
  later(() => machine.port.unblock());
};

/** A loose plug: the link goes up and down. */
export const cableLoose: FaultAction = ({ machine, random, later }) => {
  for (let times = 0; times < 5; times += 1) {
    later(() => machine.port.unplug());
    later(() => machine.port.unblock());
  }
  if (random.chance(0.5)) machine.port.unplug();
};

export const clientLost: FaultAction = ({ world, random }) =>
  world.clients[random.below(world.clients.length)]?.drop();

export const clientsCutOneWay: FaultAction = ({ machine, random, later }) => {
  machine.port.block([random.chance(0.5) ? 'toServer' : 'toClient']);
  later(() => machine.port.unblock());
};

/** A client's connection accepts nothing more from the server, so its messages wait there. */
export const clientStalled: FaultAction = ({ machine, later }) => {
  machine.port.stallOne();
  later(() => machine.port.unblock());
};

/** A consumer disconnects with messages in flight, and returns later. */
export const consumerLeaves: FaultAction = ({ world, random, later }) => {
  const consumer = random.oneOf(world.consumers);
  if (world.away.has(consumer)) return;
  consumer.stop();
  world.away.add(consumer);
  later(() => {
    world.away.delete(consumer);
    consumer.start();
  });
};

/**
 * Another client connects with a consumer's name, takes over its session, and leaves without a DISCONNECT.
 * Only with QoS 1: two clients that don't know what the other has released can't have exactly-once delivery.
 * Source: MQTT-3.1.4-2.
 */
export const sessionTakenOver: FaultAction = ({ world, random, later }) => {
  const twin = random.oneOf(world.consumers.filter(({ log }) => log.qos === 1)).twin();
  twin.start();
  later(() => twin.die());
};

/** A client with a will dies without a DISCONNECT, and another starts. Source: MQTT-3.1.2-8. */
export const clientDies: FaultAction = ({ world, random }) => random.oneOf(world.willClients).die();
