/**
 * Adds several rules in one entry. The first rule of a pair denies everything else, so alone it would remove the
 * subscriptions that the others allow.
 */
import * as z from 'zod';
import { listOf, resultSchema, type ApiRefusal } from '../../admin/index.ts';
import { pluralText, turnsOf, type SlicedWork } from '../../base/index.ts';
import { AccessState, ruleArguments, RULES_TOGETHER_MAX, type Rule } from '../../core/access/index.ts';
import { commitExclusive, unconfirmedResult } from '../commit-timeout.ts';
import type { ServerContext } from '../context.ts';
import { literalWarning } from '../doctor/rule-checks.ts';
import { ruleAsStored } from './access-groups.ts';
import { ruleRefusal, ruleSchema, ruleTooNew, warningOf } from './access.ts';
import { doneResult, endpoint } from './admin-endpoint.ts';
import { requireMemory } from './require-memory.ts';

const BODY_BYTES_MAX = 32 * 1024 * 1024;
/** After this time, the remaining rules get only the quick check. `lockstep doctor` has the others. */
const WARNINGS_MS_MAX = 10_000;

type Addition = Readonly<{ typed: Rule; stored: Rule }>;
const adding = (rule: Rule) => ({ type: 'addRule', rule }) as const;

export const accessRulesEndpoint = endpoint({
  role: 'decide',
  meaning: `Adds up to ${RULES_TOGETHER_MAX} rules at the same moment, or none of them.`,
  requestSchema: z.strictObject({ rules: z.array(ruleSchema).min(1).max(RULES_TOGETHER_MAX).readonly() }),
  bodyBytesMax: () => BODY_BYTES_MAX,
  responseSchema: resultSchema({
    warnings: listOf(z.object({ rule: z.object(ruleSchema.shape), text: z.string() })).describe(
      'The rules that probably cover something else than intended.',
    ),
  }),
  needsActive: () => true,
  event: ({ rules }, { batch }) =>
    batch === null ? { order: 'access', why: `${pluralText(rules.length, 'rule')} together` } : null,
  handle: async (server, { rules }, { batch, principal }) => {
    const checked = await turnsOf(server.clock).run(checkAll(server, rules));
    const result = 'kind' in checked ? checked : await addAll(server, checked);
    // A refusal ends the batch.
    const recorded = result.kind === 'done' ? rules : rules.slice(0, 1);
    if (batch !== null)
      for (const [n, rule] of recorded.entries()) {
        const isLast = batch.isLast && n === recorded.length - 1;
        server.batches.recordChange({ ...batch, isLast }, principal.name, { rule }, result);
      }
    return result;
  },
});

/** Checks each rule as if those before it had been added. */
function* checkAll(server: ServerContext, rules: readonly Rule[]): SlicedWork<Addition[] | ApiRefusal> {
  const [{ access }, { ldap }] = [server.broker, server.profile];
  const earlier = new AccessState({ put: () => undefined, drop: () => undefined });
  const additions: Addition[] = [];
  for (const typed of rules) {
    const stored = ruleAsStored(typed.isGroup ? ruleAsStored(typed, earlier, ldap) : typed, access, ldap);
    const refusal =
      ruleRefusal(stored, {
        hasRule: (rule) => access.hasRule(rule) || earlier.hasRule(rule),
        familyCountOf: (rule) => access.familyCountOf(rule) + earlier.familyCountOf(rule),
        ruleCount: access.ruleCount + earlier.ruleCount,
      }) ??
      ruleTooNew(server, stored) ??
      requireMemory(server, { type: 'access', change: adding(stored) });
    if (refusal !== null) return { ...refusal, why: `${ruleArguments(typed).join(' ')}: ${refusal.why}` };
    if (!access.hasRule(stored)) earlier.apply(adding(stored), { seq: 0, index: 0 });
    additions.push({ typed, stored });
    yield;
  }
  return additions;
}

async function addAll(server: ServerContext, additions: readonly Addition[]) {
  const { clock, log } = server;
  const ops = additions.map(({ stored }) => ({ type: 'access', change: adding(stored) }) as const);
  if ((await commitExclusive(server, () => ops)) === 'unconfirmed') return unconfirmedResult();
  const until = clock.now() + WARNINGS_MS_MAX;
  const warnings: { rule: Rule; text: string }[] = [];
  await turnsOf(clock).each(additions, ({ stored }) =>
    log.write({
      level: 'info',
      text: `A rule was added: ${ruleArguments(stored).join(' ')}, by an operator`,
    }),
  );
  for (const { typed, stored } of additions) {
    const text =
      clock.now() < until
        ? await warningOf(server, adding(typed), adding(stored), true)
        : literalWarning(server, stored);
    if (text !== null) warnings.push({ rule: typed, text });
  }
  return doneResult({ warnings });
}
