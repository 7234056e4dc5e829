/**
 * The value `auto`. An upgrade must open no port and change no behaviour, so a shipped profile can't simply turn on something
 * new. It says `auto`, and the first start of a trial decides and lists what it got in one file beside the stores.
 * A key that is not listed there counts as left out.
 */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { JMS_PROTOCOLS, type JmsProtocol } from '../base/index.ts';
import { defaultsAt, LEVEL_KEY, NEWEST_LEVEL } from './compatibility-level.ts';

export type AutoKey = Readonly<{
  key: string;
  /** The value in a new trial. */
  value: boolean | number | string;
  /** The trial gets the value only if this listener's ports are free. Any other key counts as `auto` if it is left out. */
  listener?: JmsProtocol;
  /** The trial gets the value only with this earlier key. A script that turns AMQP off expects no further ports. */
  needs?: string;
}>;

/** What the first start of a trial decides. */
export const AUTO_KEYS: readonly AutoKey[] = [
  { key: LEVEL_KEY, value: NEWEST_LEVEL },
  ...JMS_PROTOCOLS.map((listener) => ({
    key: `listeners.${listener}.enabled`,
    value: true,
    listener,
    ...(listener !== 'amqp' && { needs: 'listeners.amqp.enabled' }),
  })),
];

/** Trials of releases before 0.8.0 have recorded the keys of the first level one by one, and their profiles have `auto` for some. */
const RECORDED_KEYS: readonly AutoKey[] = [...AUTO_KEYS, ...defaultsAt(1)];

export const mayBeAuto = (key: string): boolean => RECORDED_KEYS.some((one) => one.key === key);

/** Trials of releases before 0.7.0 have one file for each key. These stay, so that such a trial can go back. */
const OLD_MARKERS: Readonly<Partial<Record<string, string>>> = {
  'listeners.amqp.enabled': 'amqp-enabled',
  'listeners.openwire.enabled': 'openwire-enabled',
  'listeners.stomp.enabled': 'stomp-enabled',
  'queueSettings.*.redeliveryDelay': 'backoff-enabled',
  'store.whenSlow': 'leaves-slow-disk',
  'durableSubscriptions.whenFull': 'subscriptions-refuse',
  'admin.previews': 'previews-hidden',
};

/** `file`: where it is recorded. `overrides`: it is from a release whose profiles had `false` in place of `auto`. */
export type AutoDecision = AutoKey & Readonly<{ file: string; overrides: boolean }>;

/** What a key became, in a sentence. `isUsual`: every new trial has it like this, so a start does not mention it. */
export type AutoValue = Readonly<{ key: string; isUsual: boolean; text: string }>;

/** `trial`: the directory above its stores. */
export const firstStartFile = (trial: string): string => join(trial, 'first-start.yaml');

const lineOf = ({ key, value }: AutoKey): string => `${key}: ${value}`;

export const firstStartText = (keys: readonly AutoKey[]): string =>
  ['# What auto means in this trial. For other keys, it means their default.', ...keys.map(lineOf), ''].join(
    '\n',
  );

/** The text of an old marker that does not override the profile. */
export const markerText = ({ key, value }: AutoKey): string =>
  `auto means ${value} for ${key} while this file exists.\n`;

export async function readDecisions(trial: string | undefined): Promise<AutoDecision[]> {
  if (trial === undefined) return [];
  const file = firstStartFile(trial);
  const text = await readFile(file, 'utf8').catch(() => null);
  if (text === null) return (await Promise.all(RECORDED_KEYS.map((one) => readMarker(trial, one)))).flat();
  const lines = text.split('\n').map((line) => line.trim());
  return RECORDED_KEYS.filter((one) => lines.includes(lineOf(one))).map((one) => ({
    ...one,
    file,
    overrides: false,
  }));
}

async function readMarker(trial: string, one: AutoKey): Promise<AutoDecision[]> {
  const name = OLD_MARKERS[one.key];
  if (name === undefined) return [];
  const file = join(trial, name);
  const text = await readFile(file, 'utf8').catch(() => null);
  return text === null
    ? []
    : [{ ...one, file, overrides: one.listener !== undefined && !text.startsWith('auto ') }];
}

/** `isAuto`: the profile has that word. */
export function decidedValue({ key, value, file, overrides }: AutoDecision, isAuto: boolean): AutoValue {
  const isUsual = isAuto || !overrides;
  const text = isUsual
    ? `${key}: ${isAuto ? 'auto' : 'the default'} is ${value}, as this trial's first start recorded in ${file}.`
    : `${key} is ${value} despite the profile, because an earlier release left ${file}. Write auto in both profiles, or delete that file.`;
  return { key, isUsual, text };
}

export const undecidedValue = ({ key, value }: AutoKey, fallback: unknown): AutoValue => ({
  key,
  isUsual: false,
  text: `${key}: auto is ${String(fallback)} here, and ${value} in a new trial. To choose, write the value in both profiles.`,
});
