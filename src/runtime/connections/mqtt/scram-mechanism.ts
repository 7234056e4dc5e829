/** The SCRAM-SHA-256 mechanism for enhanced authentication. Source: MQTT 5.0 §4.12; RFC 7677. */
import { SCRAM_METHOD } from '../../../core/access/index.ts';
import {
  REASON,
  type AuthResult,
  type AuthExchange,
  type AuthMechanisms,
  type Reason,
} from '../../../core/mqtt/index.ts';
import type { ClientIdentity, LoginRefusal, ScramLogin } from '../../access/index.ts';
import type { Admitted, ClientAdmission } from '../client-admission.ts';
import type { ClientLogin } from '../login.ts';

/** Source: MQTT 5.0 §3.2.2.2. */
export const REFUSAL_REASONS: Readonly<Record<LoginRefusal['reason'], Reason>> = {
  badCredentials: REASON.badUserNameOrPassword,
  notAuthorized: REASON.notAuthorized,
  busy: REASON.serverBusy,
  unavailable: REASON.serverUnavailable,
};

/** `login`: the login of the connection, which gets the client's identity. */
export const mechanismsFor = (clientAdmission: ClientAdmission, login: ClientLogin): AuthMechanisms => ({
  begin: (method, { clientId, isReauthentication, willTopic }) => {
    if (method !== SCRAM_METHOD) return null;
    return exchangeOf(clientAdmission.access.beginScramLogin(clientId), (identity) =>
      login.setIdentity(
        isReauthentication
          ? clientAdmission.reauthenticate(identity, login.identity)
          : clientAdmission.admit(identity, willTopic),
      ),
    );
  },
});

const exchangeOf = (
  scram: ScramLogin,
  admit: (identity: ClientIdentity) => Admitted | LoginRefusal,
): AuthExchange => ({
  // The client must start. Without data, there is nothing to answer.
  step: (data): AuthResult => {
    const response = scram.step(data ?? Buffer.alloc(0));
    switch (response.type) {
      case 'challenge':
        return { type: 'continue', data: response.data };
      case 'refused':
        return refused(response.refusal);
      case 'admitted': {
        const result = admit(response.identity);
        if (result.type === 'refused') return refused(result);
        return { type: 'accepted', data: response.data, permissions: result.permissions };
      }
    }
  },
});

const refused = ({ reason, code, text }: LoginRefusal): AuthResult => ({
  type: 'refused',
  reason: REFUSAL_REASONS[reason],
  code,
  text,
});
