/**
 * A few rounds of chaos with a real pair and short faults: nothing acknowledged is lost, two servers never
 * acknowledge at the same time, and both stores are equal at the end. `npm run chaos` runs more rounds with
 * more kinds of fault. Source: PROTOCOL.md §2 Ack, Claim; REASONS.md.
 *
 * @module-tag integration
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { abilities } from '../../scripts/chaos/isolate.ts';
import { KIND_NAMES, KINDS } from '../../scripts/chaos/kinds.ts';
import { planRound, planText } from '../../scripts/chaos/plan.ts';
import { runRound } from '../../scripts/chaos/round.ts';

const SEED = 2026;
const choice = { kinds: KIND_NAMES.filter((name) => KINDS[name].isQuick), holdMsMax: 800, stepsMax: 2 };
const plans = choice.kinds.map((_, n) => planRound(SEED, n, choice));

// Every sixth round is the short form.
for (const [index, plan] of plans.entries())
  test(
    `nothing acknowledged is lost, one acknowledges, the stores are equal: ${planText(plan)} (Ack, Claim)`,
    { tags: index % 6 === 1 ? [] : ['long'] },
    async () => {
      const out = await mkdtemp(join(tmpdir(), 'lockstep-chaos-'));
      const { broken, queue, jms, kept } = await runRound(plan, abilities(false), out);
      // Keeps the data of a failed round.
      onTestFinished(() => (kept === null ? rm(out, { recursive: true }) : undefined));
      expect(broken, kept ?? '').toEqual([]);
      expect(queue?.acknowledged).toBeGreaterThan(50);
      expect(jms.commits).toBeGreaterThan(0);
    },
  );
