/**
 * Creates the login for the test client of a drill. If anonymous clients are not allowed or there are rules, it gets
 * a temporary user with a random password and access to its own topics only. Everything is removed afterwards.
 */
import { LIST_MS_MAX } from '../../admin/index.ts';
import { credentialFrom, generatedPassword } from '../../io/passwords/index.ts';
import type { Profile } from '../../profile/index.ts';
import { byWhoServes, seenByWhoServes, type AccessChange } from '../access/access.ts';
import { exitCode } from '../exit-codes.ts';
import { CliFault, cliFaults } from '../faults.ts';

const USER = 'lockstep-drill';
export const DRILL_TOPICS = 'lockstep/drill';

export type DrillLogin = Readonly<{
  user: Readonly<{ name: string; password: string }> | null;
  leave: () => Promise<void>;
}>;

export async function drillLogin(profile: Profile): Promise<DrillLogin> {
  const { users, rules } = await seenByWhoServes(profile, (client) =>
    client.get('/access', {}, { timeoutMs: LIST_MS_MAX }),
  );
  const change = async (it: AccessChange): Promise<void> => {
    const report = await byWhoServes(profile, (client) => client.post('/access', it));
    if (report.kind !== 'done') throw refused(`${report.why} [${report.code}]`);
  };
  if (profile.access.anonymous === 'allow' && rules.length === 0)
    return { user: null, leave: () => Promise.resolve() };
  const password = generatedPassword();
  const credential = await credentialFrom({ password, isGenerated: true, scramIterations: null });
  // An interrupted drill may have left the user behind.
  const isThere = users.some(({ name }) => name === USER);
  await change({ type: isThere ? 'setPassword' : 'addUser', name: USER, credential });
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
    leave: async () => {
      if (rules.length > 0) await change({ type: 'removeRule', rule });
      await change({ type: 'removeUser', name: USER });
    },
  };
}

const refused = (why: string): CliFault =>
  new CliFault('LS_CLI_DRILL', cliFaults.LS_CLI_DRILL(why), exitCode('refused'));
