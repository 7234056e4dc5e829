/**
 * Creates the login for the test client of a drill. If anonymous clients are not allowed or there are rules, it gets
 * a temporary user with a random password and access to its own topics only. Everything is removed afterwards.
 */
import { LIST_MS_MAX } from '../../admin/index.ts';
import { credentialFrom, generatedPassword } from '../../io/passwords/index.ts';
import { networkListenerKey, type Profile } from '../../profile/index.ts';
import { sendToActive, readFromActive, type AccessChange } from '../access/active-server.ts';
import { drillError } from '../errors.ts';
import { clientsOf } from '../target-options.ts';

const USER = 'lockstep-drill';
export const DRILL_TOPICS = 'lockstep/drill';

export type DrillLogin = Readonly<{
  user: Readonly<{ name: string; password: string }> | null;
  remove: () => Promise<void>;
}>;

export async function drillLogin(profile: Profile): Promise<DrillLogin> {
  const { users, rules } = await readFromActive(clientsOf(profile), (client) =>
    client.get('/access', {}, { timeoutMs: LIST_MS_MAX }),
  );
  const change = async (body: AccessChange): Promise<void> => {
    const report = await sendToActive(clientsOf(profile), (client) => client.post('/access', body));
    if (report.kind !== 'done') throw drillError(`${report.why} [${report.code}]`);
  };
  const { anonymous } = profile.access;
  const mayBeAnonymous =
    anonymous === 'allow' || (anonymous === 'loopback' && networkListenerKey(profile.listeners) === null);
  if (mayBeAnonymous && rules.length === 0) return { user: null, remove: () => Promise.resolve() };
  const password = generatedPassword();
  const credential = await credentialFrom({ password, isGenerated: true, scramIterations: null });
  // An interrupted drill may have left the user behind.
  const userExists = users.some(({ name }) => name === USER);
  await change({ type: userExists ? 'setPassword' : 'addUser', name: USER, credential });
  const rule = {
    effect: 'allow',
    who: USER,
    action: 'both',
    filter: `${DRILL_TOPICS}/#`,
    clientId: null,
  } as const;
  // A first rule would deny everything to all other clients.
  if (rules.length > 0) await change({ type: 'addRule', rule });
  return {
    user: { name: USER, password },
    remove: async () => {
      if (rules.length > 0) await change({ type: 'removeRule', rule });
      await change({ type: 'removeUser', name: USER });
    },
  };
}
