/** The refusals of XA, each with the code that a transaction manager gets. Source: X/Open CAE Specification, "The XA Specification". */
import { LIMITS } from '../../../base/index.ts';
import type { Decision } from '../../../core/broker/index.ts';
import { refusal, Refusal, rolledBack, tooLarge } from './errors.ts';

const XA = {
  RBROLLBACK: 100,
  RBCOMMFAIL: 101,
  RBOTHER: 104,
  RBTIMEOUT: 106,
  HEURRB: 6,
  HEURCOM: 7,
  ER_NOTA: -4,
  ER_PROTO: -6,
  ER_RMFAIL: -7,
  ER_DUPID: -8,
} as const;

export class XaRefusal extends Refusal {
  readonly xaCode: number;

  constructor({ code, reason, text, isPermanent }: Refusal, xaCode: keyof typeof XA) {
    super(code, reason, text, isPermanent);
    this.xaCode = XA[xaCode];
  }
}

const incomplete = (why: string): Refusal => refusal('LS_XA_INCOMPLETE', 'illegalState', why);
const inState = (state: string, remedy: string, code: keyof typeof XA): XaRefusal =>
  new XaRefusal(refusal('LS_XA_STATE', 'illegalState', state, remedy), code);

/** Why an open branch can only be rolled back. */
export const FAILURES = {
  interrupted: incomplete('a failover or a lost connection has interrupted it'),
  notEnded: incomplete('its transaction manager has not ended one of its sessions'),
  hidden: incomplete(
    'its client may not have redelivered the messages of an earlier branch that was rolled back (see docs/clients/xa.md#traps-in-the-client)',
  ),
  xid: tooLarge(
    `its XID has more than ${LIMITS.xidBytes} bytes. Give the transaction manager a shorter name`,
  ),
} as const;

export const XA_REFUSALS = {
  unknown: new XaRefusal(refusal('LS_XA_UNKNOWN', 'unknownTransaction'), 'ER_NOTA'),
  /** Not `ER_NOTA`, which the manager would take for the end of the branch. */
  denied: new XaRefusal(refusal('LS_XA_DENIED', 'denied'), 'ER_RMFAIL'),
  notPrepared: inState('not prepared', 'Prepare it, or commit it in one phase', 'ER_PROTO'),
  notHeuristic: inState('not decided by an operator', 'Commit it, or roll it back', 'ER_PROTO'),
  isPrepared: inState('prepared already', 'Give each transaction its own XID', 'ER_DUPID'),
  isRolledBack: inState('rolled back already', 'Repeat its work in a new transaction', 'RBROLLBACK'),
} as const;

/** For a manager that wants the opposite of `decision`. */
export const heuristicRefusal = (decision: Decision): XaRefusal =>
  new XaRefusal(
    refusal('LS_XA_HEURISTIC', 'illegalState', decision === 'commit' ? 'committed' : 'rolled back'),
    decision === 'commit' ? 'HEURCOM' : 'HEURRB',
  );

const ROLLBACK_CODES: Readonly<Partial<Record<string, keyof typeof XA>>> = {
  LS_XA_INCOMPLETE: 'RBCOMMFAIL',
};

export function xaRolledBack(why: Refusal): XaRefusal {
  const code = ROLLBACK_CODES[why.code];
  if (code === undefined)
    return new XaRefusal(rolledBack(why), why.reason === 'timeout' ? 'RBTIMEOUT' : 'RBROLLBACK');
  return new XaRefusal(new Refusal(why.code, 'rolledBack', rolledBack(why).text), code);
}
