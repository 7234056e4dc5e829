/** Takes things at their limits through everything that a pair does with stored data. */
import { setTimeout as pause } from 'node:timers/promises';
import { SERVERS } from '../../../src/base/index.ts';
import { HttpReceiver } from '../forwarding/http-receiver.ts';
import { forwardsSetting } from '../forwarding/operations.ts';
import { Site } from './site.ts';

/** Where the forwards of the pair lead. It is null in a life without forwards. */
export type Destinations = Readonly<{ remote: Site; service: HttpReceiver }>;

/** What a row has stored. */
export type Stored = Readonly<{
  /** Runs after each stage. A total must still be reached, so this also tries to exceed it. */
  check?: () => Promise<void>;
  /** Reads it in each way that applies, and may turn it into a dead letter. */
  use?: (destinations: Destinations) => Promise<void>;
  /** Delivers or deletes it. */
  remove: (destinations: Destinations) => Promise<void>;
}>;

export type Row = Readonly<{
  name: string;
  /** Keys of options or of `LIMITS`, and the first words of rows in docs/reference/limits.md. */
  limits: readonly string[];
  /** Stores something at the limit, and checks the refusal just above it. */
  store: (site: Site) => Promise<Stored>;
}>;

/** Rows that share a pair. `limits`: those that its settings try. */
export type Life = Readonly<{
  limits?: readonly string[];
  settings: readonly string[];
  rows: readonly Row[];
  forwards?: (destinations: Destinations) => object;
}>;

const STAGES: Readonly<Record<string, (site: Site) => Promise<unknown>>> = {
  'a takeover': (site) => site.failOver(),
  'a checkpoint': (site) => site.checkpoint(),
  'the store check': (site) => site.lockstep('store check'),
  'a restart': (site) => site.restart(),
  'a restore': (site) => site.backUpAndRestore(),
  'a switchover to the full copy': (site) => site.switchOver(),
};

export async function liveThrough({ settings, rows, forwards }: Life): Promise<void> {
  const destinations =
    forwards !== undefined
      ? { remote: await Site.start(['pair.name=remote', ...settings]), service: await HttpReceiver.start() }
      : null;
  const site = await Site.start([
    ...settings,
    ...(destinations === null ? [] : [forwardsSetting(forwards(destinations))]),
  ]);
  const step = <T>(what: string, work: () => Promise<T>): Promise<T> => watched(site, what, work);
  const stored: [string, Stored][] = [];
  const each = async (verb: keyof Stored, when = ''): Promise<void> => {
    for (const [name, thing] of stored)
      await step(`${verb} ${name}${when}`, async () => thing[verb]?.(destinations));
  };

  for (const { name, store } of rows) stored.push([name, await step(`store ${name}`, () => store(site))]);
  await each('check');
  for (const [stage, goThrough] of Object.entries(STAGES)) {
    await step(stage, () => goThrough(site));
    await each('check', ` after ${stage}`);
  }
  // The standby gets these entries from the journal's files, if they are still there.
  await site.stop(site.standby);
  await each('use');
  await step('catching up', () => site.start(site.standby));
  await step('the checkpoint after the use', () => site.checkpoint());
  await step('a second takeover', () => site.failOver());
  await each('remove');
  await step('the checkpoint after the removal', () => site.checkpoint());
  await step('the last restart', () => site.restart());
  await step('the last store check', () => site.lockstep('store check'));
}

/** Names the step in its failure, and fails as soon as a server has stopped itself. */
async function watched<T>(site: Site, what: string, work: () => Promise<T>): Promise<T> {
  let isDone = false;
  const watch = async (): Promise<void> => {
    for (; !isDone; await pause(200))
      for (const { name, process, lines } of SERVERS.map((one) => site.pair.server(one)))
        if (!process.killed && (process.exitCode ?? process.signalCode) !== null)
          throw new Error(`the ${name} has stopped: ${lines.slice(-5).join('\n')}`);
  };
  try {
    const result = work().finally(() => (isDone = true));
    await Promise.race([result, watch()]);
    return await result;
  } catch (error) {
    throw new Error(`${what}: ${String(error).slice(0, 2_000)}`, { cause: error });
  }
}
