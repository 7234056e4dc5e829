/** Handles AUTH packets for enhanced authentication, before the CONNACK or later. Source: MQTT 5.0 §4.12. */
import { mqttFaults, unexpected } from '../faults.ts';
import type { Auth, Authentication } from '../packet.ts';
import type { Permissions } from '../permissions.ts';
import { REASON } from '../reasons.ts';
import { answerTo, type Client } from './client.ts';
import type { Answer } from './effect.ts';
import type { AuthAnswer, Exchange, Mechanisms } from './parts.ts';

export type Judgement = Readonly<
  | { type: 'answer'; answer: Answer }
  /** The client has proven its identity. `authentication` is sent with the CONNACK or the last AUTH. */
  | { type: 'accepted'; authentication: Authentication; permissions: Permissions }
  | Extract<AuthAnswer, { type: 'refused' }>
>;

export class Authenticating {
  readonly #client: Client;
  readonly #mechanisms: Mechanisms;
  readonly #method: string;
  /** The authentication in progress; null if there is none. */
  #exchange: Exchange | null = null;

  /** `method`: the one named in the CONNECT. */
  constructor(client: Client, mechanisms: Mechanisms, method: string) {
    this.#client = client;
    this.#mechanisms = mechanisms;
    this.#method = method;
  }

  /** Starts the authentication requested by a CONNECT. */
  begin(data: Buffer | null): Judgement {
    return this.#begin(data, false);
  }

  /** Handles an AUTH before the CONNACK. Throws `MqttViolation`. */
  goOn({ reason, authentication }: Auth): Judgement {
    this.#check(authentication);
    if (reason !== REASON.continueAuthentication || this.#exchange === null)
      throw unexpected(5, '4.12', `AUTH with the unexpected reason ${reason}`);
    return this.#step(this.#exchange, authentication.data);
  }

  /** Handles an AUTH of a connected client. Throws `MqttViolation`. */
  again(packet: Auth): Judgement {
    if (packet.reason !== REASON.reAuthenticate) return this.goOn(packet);
    this.#check(packet.authentication);
    if (this.#exchange !== null) throw unexpected(5, '4.12.1', 'an authentication within an authentication');
    return this.#begin(packet.authentication.data, true);
  }

  #begin(data: Buffer | null, isAgain: boolean): Judgement {
    const { clientId, will } = this.#client.connect;
    const willTopic = isAgain ? null : (will?.address ?? null);
    const exchange = this.#mechanisms.begin(this.#method, { clientId, isAgain, willTopic });
    if (exchange === null) {
      const text = mqttFaults.LS_MQTT_AUTH_METHOD();
      return { type: 'refused', reason: REASON.badAuthenticationMethod, code: 'LS_MQTT_AUTH_METHOD', text };
    }
    return this.#step(exchange, data);
  }

  #step(exchange: Exchange, data: Buffer | null): Judgement {
    const answer = exchange.step(data);
    this.#exchange = answer.type === 'continue' ? exchange : null;
    if (answer.type === 'refused') return answer;
    const authentication = { method: this.#method, data: answer.data };
    if (answer.type === 'accepted')
      return { type: 'accepted', authentication, permissions: answer.permissions };
    const bytes = this.#client.writer.auth(REASON.continueAuthentication, authentication);
    return { type: 'answer', answer: answerTo(this.#client, bytes) };
  }

  /** Source: MQTT-4.12.0-5, MQTT-4.12.1-1. */
  #check({ method }: Authentication): void {
    if (method !== this.#method)
      throw unexpected(5, 'MQTT-4.12.0-5', 'AUTH with a different method than CONNECT');
  }
}
