/** Handles AUTH packets for enhanced authentication, before the CONNACK or later. Source: MQTT 5.0 §4.12. */
import { mqttErrors, unexpected } from '../errors.ts';
import type { Auth, Authentication } from '../packet.ts';
import type { TopicPermissions } from '../permissions.ts';
import { REASON } from '../reasons.ts';
import { replyTo, type SessionClient } from './client.ts';
import type { ClientReply } from './effect.ts';
import type { AuthResult, AuthExchange, AuthMechanisms } from './deps.ts';

export type AuthStep = Readonly<
  | { type: 'answer'; reply: ClientReply }
  /** The client has proven its identity. `authentication` is sent with the CONNACK or the last AUTH. */
  | { type: 'accepted'; authentication: Authentication; permissions: TopicPermissions }
  | Extract<AuthResult, { type: 'refused' }>
>;

export class AuthHandler {
  readonly #client: SessionClient;
  readonly #mechanisms: AuthMechanisms;
  readonly #method: string;
  /** The authentication in progress; null if there is none. */
  #exchange: AuthExchange | null = null;

  /** `method`: the one named in the CONNECT. */
  constructor(client: SessionClient, mechanisms: AuthMechanisms, method: string) {
    this.#client = client;
    this.#mechanisms = mechanisms;
    this.#method = method;
  }

  /** Starts the authentication requested by a CONNECT. */
  begin(data: Buffer | null): AuthStep {
    return this.#begin(data, false);
  }

  /** Handles an AUTH before the CONNACK. Throws `MqttViolation`. */
  proceed({ reason, authentication }: Auth): AuthStep {
    this.#check(authentication);
    if (reason !== REASON.continueAuthentication || this.#exchange === null)
      throw unexpected(5, '4.12', `AUTH with the unexpected reason ${reason}`);
    return this.#step(this.#exchange, authentication.data);
  }

  /** Handles an AUTH of a connected client. Throws `MqttViolation`. */
  reauthenticate(packet: Auth): AuthStep {
    if (packet.reason !== REASON.reAuthenticate) return this.proceed(packet);
    this.#check(packet.authentication);
    if (this.#exchange !== null) throw unexpected(5, '4.12.1', 'an authentication within an authentication');
    return this.#begin(packet.authentication.data, true);
  }

  #begin(data: Buffer | null, isReauthentication: boolean): AuthStep {
    const { clientId, will } = this.#client.connect;
    const willTopic = isReauthentication ? null : (will?.address ?? null);
    const exchange = this.#mechanisms.begin(this.#method, { clientId, isReauthentication, willTopic });
    if (exchange === null) {
      const text = mqttErrors.LS_MQTT_AUTH_METHOD();
      return { type: 'refused', reason: REASON.badAuthenticationMethod, code: 'LS_MQTT_AUTH_METHOD', text };
    }
    return this.#step(exchange, data);
  }

  #step(exchange: AuthExchange, data: Buffer | null): AuthStep {
    const result = exchange.step(data);
    this.#exchange = result.type === 'continue' ? exchange : null;
    if (result.type === 'refused') return result;
    const authentication = { method: this.#method, data: result.data };
    if (result.type === 'accepted')
      return { type: 'accepted', authentication, permissions: result.permissions };
    const bytes = this.#client.writer.auth(REASON.continueAuthentication, authentication);
    return { type: 'answer', reply: replyTo(this.#client, bytes) };
  }

  /** Source: MQTT-4.12.0-5, MQTT-4.12.1-1. */
  #check({ method }: Authentication): void {
    if (method !== this.#method)
      throw unexpected(5, 'MQTT-4.12.0-5', 'AUTH with a different method than CONNECT');
  }
}
