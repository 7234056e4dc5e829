/**
 * Tests the connection to another MQTT broker, with the same CONNECT and SUBSCRIBE as the forward. It sends no
 * messages, and has a client ID and a session of its own, so that it disturbs no running forward.
 */
import type { Clock } from '../../../../base/index.ts';
import { CLOUD_LIMITS, unexpectedFailure, type ForwardFailure } from '../../core/index.ts';
import type { ServerPacket } from '../../../../core/mqtt/index.ts';
import type { Forwarding, ForwardTarget } from '../../ports.ts';
import { disconnectFailure, whyNotAccepted } from './reason-codes.ts';
import { BrokerConnection, forwardClientId } from './broker-connection.ts';
import { hostOf } from '../remote-stream.ts';
import { RemoteCapabilities } from './remote-capabilities.ts';
import { RemoteSubscriptions } from './subscriptions.ts';

/** `pair`: the label of the pair. */
export type TestConnectionDeps = Readonly<{
  target: ForwardTarget;
  pair: string;
  forwarding: Forwarding;
  clock: Clock;
}>;

/** Returns null if the forward would work. */
export async function testMqttConnection(deps: TestConnectionDeps): Promise<ForwardFailure | null> {
  const { forward } = deps.target;
  const broker = new RemoteCapabilities(forward);
  for (;;) {
    const result = await testOnce(deps, broker);
    if (result !== 'again') return result;
    const { connectPauseMs } = CLOUD_LIMITS[forward.mqtt.dialect];
    await new Promise<void>((resolve) => deps.clock.after(connectPauseMs, resolve));
  }
}

function testOnce(
  deps: TestConnectionDeps,
  broker: RemoteCapabilities,
): Promise<ForwardFailure | 'again' | null> {
  const { target, pair, forwarding, clock } = deps;
  const { level, isBridge } = broker;
  const where = hostOf(target.address);
  const { ackTimeout } = target.forward;
  const subscriptions = new RemoteSubscriptions(target, level);
  return new Promise((resolve) => {
    const end = (result: ForwardFailure | 'again' | null): void => {
      cancel();
      connection.end();
      resolve(result);
    };
    const proceed = (failure: ForwardFailure | null): void => {
      const next = failure === null ? subscriptions.packet(1) : null;
      if (next === null) end(failure);
      else connection.write(next);
    };
    const onPacket = (packet: ServerPacket): void => {
      if (packet.type === 'suback') proceed(subscriptions.onSuback(packet.reasons));
      else if (packet.type === 'disconnect') end(disconnectFailure(where, packet));
      else if (packet.type !== 'connack') return;
      else if (broker.fallsBack(packet)) end('again');
      else proceed(whyNotAccepted(where, packet, target.forward));
    };
    const connection = new BrokerConnection(
      {
        ...{ target, forwarding, clock, level, isBridge, isClean: true, isDurable: false },
        clientId: `${forwardClientId(target, pair)}-try`,
      },
      { onPacket, onIdle: () => undefined, onClosed: end, onError: (error) => end(unexpectedFailure(error)) },
    );
    const cancel = clock.after(ackTimeout, () =>
      end({ kind: 'later', why: `${where} has not responded for ${ackTimeout / 1000} s`, todo: '' }),
    );
  });
}
