/**
 * Tests the connection to another MQTT broker, with the same CONNECT and SUBSCRIBE as the forward. It sends no
 * messages, and has a client ID and a session of its own, so that it disturbs no running forward.
 */
import type { Clock } from '../../../base/index.ts';
import { DIALECTS, unexpectedError, type Trouble } from '../../../core/forwards/index.ts';
import type { ServerPacket } from '../../../core/mqtt/index.ts';
import type { Forwarding, Target } from '../../../ports/index.ts';
import { disconnectedBy, whyNotAccepted } from './answers.ts';
import { BrokerConnection, clientIdOf, hostOf } from './broker-connection.ts';
import { KnownBroker } from './known-broker.ts';
import { Subscriptions } from './subscriptions.ts';

/** `pair`: the label of the pair. */
export type TryParts = Readonly<{ target: Target; pair: string; forwarding: Forwarding; clock: Clock }>;

/** Returns null if the forward would work. */
export async function tryMqtt(parts: TryParts): Promise<Trouble | null> {
  const { forward } = parts.target;
  const broker = new KnownBroker(forward);
  for (;;) {
    const result = await tryOnce(parts, broker);
    if (result !== 'again') return result;
    const { connectPauseMs } = DIALECTS[forward.mqtt.dialect];
    await new Promise<void>((resolve) => parts.clock.after(connectPauseMs, resolve));
  }
}

function tryOnce(parts: TryParts, broker: KnownBroker): Promise<Trouble | 'again' | null> {
  const { target, pair, forwarding, clock } = parts;
  const { level, isBridge } = broker;
  const where = hostOf(target.address);
  const { ackTimeout } = target.forward;
  const subscriptions = new Subscriptions(target, level);
  return new Promise((resolve) => {
    const end = (result: Trouble | 'again' | null): void => {
      cancel();
      connection.end();
      resolve(result);
    };
    const goOn = (trouble: Trouble | null): void => {
      const next = trouble === null ? subscriptions.packet(1) : null;
      if (next === null) end(trouble);
      else connection.write(next);
    };
    const heard = (packet: ServerPacket): void => {
      if (packet.type === 'suback') goOn(subscriptions.answered(packet.reasons));
      else if (packet.type === 'disconnect') end(disconnectedBy(where, packet));
      else if (packet.type !== 'connack') return;
      else if (broker.fallsBack(packet)) end('again');
      else goOn(whyNotAccepted(where, packet, target.forward));
    };
    const connection = new BrokerConnection(
      {
        ...{ target, forwarding, clock, level, isBridge, isClean: true, isDurable: false },
        clientId: `${clientIdOf(target, pair)}-try`,
      },
      { packet: heard, quiet: () => undefined, over: end, failed: (error) => end(unexpectedError(error)) },
    );
    const cancel = clock.after(ackTimeout, () =>
      end({ kind: 'later', why: `${where} has not responded for ${ackTimeout / 1000} s`, todo: '' }),
    );
  });
}
