/**
 * The value `auto`. An upgrade must open no port and raise no format, so a shipped profile can't simply turn on something
 * new. It says `auto`, and the first start of a trial decides and leaves a file beside the stores. Without that file,
 * `auto` is the option's default.
 */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { JMS_PROTOCOLS, type JmsProtocol } from '../base/index.ts';

export type AutoKey = Readonly<{
  key: string;
  /** The value while the file exists. */
  value: boolean | number | string;
  file: string;
  /** The trial gets the value only if this listener's ports are free. */
  listener?: JmsProtocol;
  /** The key counts as `auto` if it is left out. A line for it would collide with a section that users add. */
  isImplied?: boolean;
  /** A pair that is founded with this earlier key has the value anyway. */
  unless?: string;
  /** The trial gets the value only with this earlier key. A script that turns AMQP off expects no further ports. */
  needs?: string;
}>;

export const AUTO_KEYS: readonly AutoKey[] = [
  ...JMS_PROTOCOLS.map((listener) => ({
    key: `listeners.${listener}.enabled`,
    value: true,
    file: `${listener}-enabled`,
    listener,
    ...(listener !== 'amqp' && { needs: 'listeners.amqp.enabled' }),
  })),
  {
    key: 'queueSettings.*.redeliveryDelay',
    value: 1_000,
    file: 'backoff-enabled',
    isImplied: true,
    unless: 'listeners.amqp.enabled',
  },
  { key: 'store.whenSlow', value: 'leave', file: 'leaves-slow-disk' },
  { key: 'durableSubscriptions.whenFull', value: 'refuse', file: 'subscriptions-refuse' },
  { key: 'admin.previews', value: 'hide', file: 'previews-hidden' },
];

/** `file`: its path. `overrides`: it is from a release whose profiles had `false` in place of `auto`. */
export type AutoDecision = AutoKey & Readonly<{ overrides: boolean }>;

/** What a key became, in a sentence. `isAuto`: the profile has that word. */
export type AutoValue = Readonly<{ key: string; isAuto: boolean; text: string }>;

export const decisionText = ({ key, value }: AutoKey): string =>
  `auto means ${value} for ${key} while this file exists.\n`;

/** `trial`: the directory above its stores. */
export async function readDecisions(trial: string | undefined): Promise<AutoDecision[]> {
  if (trial === undefined) return [];
  const found = AUTO_KEYS.map(async (one) => {
    const file = join(trial, one.file);
    const text = await readFile(file, 'utf8').catch(() => null);
    return text === null
      ? []
      : [{ ...one, file, overrides: one.isImplied !== true && !text.startsWith('auto ') }];
  });
  return (await Promise.all(found)).flat();
}

export const decidedValue = ({ key, value, file, overrides }: AutoDecision, isAuto: boolean): AutoValue => ({
  key,
  isAuto,
  text:
    overrides && !isAuto
      ? `${key} is ${value} despite the profile, because an earlier release left ${file}. Write auto in both profiles, or delete that file.`
      : `${key}: ${isAuto ? 'auto' : 'the default'} is ${value}, as this trial's first start recorded in ${file}.`,
});

export const undecidedValue = (key: string, value: unknown): AutoValue => ({
  key,
  isAuto: true,
  text: `${key}: auto is ${String(value)}. Only the first start of a shipped trial can turn it on.`,
});
