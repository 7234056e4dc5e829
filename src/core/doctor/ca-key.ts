/** Evaluates whether the pair can still renew its certificates after it has lost a machine. */
import { otherServer, type ServerName } from '../../base/index.ts';
import type { Finding } from '../../reports/index.ts';
import { okFinding, warningFinding } from './finding.ts';

/** `unused`: the server has no certificate from the pair's own authority. `elsewhere`: by the operator's choice. */
export type CaKeyState = 'unused' | 'here' | 'missing' | 'elsewhere';

const ELSEWHERE = 'If you keep it in another place, run lockstep certificates --key-elsewhere.';

/** `theirs`: as the other server reported it; undefined if it did not. Returns null if there is nothing to say. */
export function caKeyFinding(me: ServerName, own: CaKeyState, theirs: unknown): Finding | null {
  const states = [own, theirs];
  if (states.includes('elsewhere'))
    return okFinding(
      'certificates',
      'You keep ca.key, which renews the certificates, away from the servers.',
    );
  if (own === 'here' && theirs === 'here')
    return okFinding('certificates', 'Both servers have ca.key, so either can renew the certificates.');
  if (!states.includes('missing') || theirs === undefined) return null;
  if (!states.includes('here'))
    return warningFinding(
      'certificates',
      "Neither server has ca.key, so the certificates can't be renewed.",
      `${ELSEWHERE} If it is lost, create a new authority before they expire (docs/operate/replace.md).`,
    );
  return warningFinding(
    'certificates',
    `Only the ${own === 'here' ? me : otherServer(me)} has ca.key. If its machine is lost, the certificates can't be renewed.`,
    `Run lockstep certificates --copy-key. ${ELSEWHERE}`,
  );
}
