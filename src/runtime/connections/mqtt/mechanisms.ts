/** The SCRAM-SHA-256 mechanism for enhanced authentication. Source: MQTT 5.0 §4.12; RFC 7677. */
import { SCRAM_METHOD } from '../../../core/access/index.ts';
import {
  REASON,
  type AuthAnswer,
  type Exchange,
  type Mechanisms,
  type Reason,
} from '../../../core/mqtt/index.ts';
import type { Identity, Refusal, ScramConversation } from '../../access/index.ts';
import type { Entered, Entrance } from '../entrance.ts';
import type { Login } from '../login.ts';

/** Source: MQTT 5.0 §3.2.2.2. */
export const REFUSAL_REASONS: Readonly<Record<Refusal['reason'], Reason>> = {
  badCredentials: REASON.badUserNameOrPassword,
  notAuthorized: REASON.notAuthorized,
  busy: REASON.serverBusy,
};

/** `login`: the login of the connection, which gets the client's identity. */
export const mechanismsFor = (entrance: Entrance, login: Login): Mechanisms => ({
  begin: (method, { clientId, isAgain, willTopic }) => {
    if (method !== SCRAM_METHOD) return null;
    return exchangeOf(entrance.access.beginScram(clientId), (found) =>
      login.entered(isAgain ? entrance.enterAgain(found, login.identity) : entrance.enter(found, willTopic)),
    );
  },
});

const exchangeOf = (
  scram: ScramConversation,
  enter: (identity: Identity) => Entered | Refusal,
): Exchange => ({
  // The client must start. Without data, there is nothing to answer.
  step: (said): AuthAnswer => {
    const answer = scram.step(said ?? Buffer.alloc(0));
    switch (answer.type) {
      case 'challenge':
        return { type: 'continue', data: answer.data };
      case 'refused':
        return refused(answer.refusal);
      case 'admitted': {
        const entry = enter(answer.identity);
        if (entry.type === 'refused') return refused(entry);
        return { type: 'accepted', data: answer.data, permissions: entry.permissions };
      }
    }
  },
});

const refused = ({ reason, code, text }: Refusal): AuthAnswer => ({
  type: 'refused',
  reason: REFUSAL_REASONS[reason],
  code,
  text,
});
