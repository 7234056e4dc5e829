/** The settings of a queue as flags of `create` and `set`, and as lines of `show`. */
import { InvalidArgumentError, type Command } from 'commander';
import {
  QUEUE_SETTING_KEYS,
  QUEUE_SETTINGS,
  queueSettingText,
  type QueueSettingKey,
} from '../../base/index.ts';
import { stripUnprintable } from '../terminal/quote-client-id.ts';
import type { QueuesPage } from './queue-requests.ts';

const flagOf = (key: QueueSettingKey): string =>
  key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);

export function addSettingFlags(command: Command, showsDefaults: boolean): void {
  for (const key of QUEUE_SETTING_KEYS) {
    const option = QUEUE_SETTINGS[key];
    const [name, label] = [flagOf(key), option.label.toLowerCase()];
    const note = key === 'redeliveryDelay' ? ', or 1 s in a new pair' : '';
    const usual = showsDefaults ? `; default: ${queueSettingText(key, option.default)}${note}` : '';
    if (option.kind === 'flag') command.option(`--${name}`, label).option(`--no-${name}`, `do not ${label}`);
    else if (option.kind === 'choice')
      command.option(`--${name} <action>`, `${label}: ${option.choices.join(' or ')}${usual}`);
    else if (option.kind === 'text') command.option(`--${name} <name>`, `${label}${usual}`);
    else if (option.unit === 'bytes')
      command.option(`--${name} <size>`, `${label}, for example 500MB${usual}`);
    else if (option.unit === 'ms') command.option(`--${name} <time>`, `${label}, for example 5s${usual}`);
    else command.option(`--${name} <number>`, `${label}${usual}`);
  }
}

/** Takes the name of a key or of its flag. */
export function collectSettingKeys(
  typed: string,
  before: readonly QueueSettingKey[] = [],
): QueueSettingKey[] {
  const key = QUEUE_SETTING_KEYS.find((one) => one.toLowerCase() === typed.replaceAll('-', '').toLowerCase());
  if (key === undefined) throw new InvalidArgumentError(`Use one of ${QUEUE_SETTING_KEYS.join(', ')}.`);
  return [...before, key];
}

export const settingLines = (details: NonNullable<QueuesPage['details']>): string[] =>
  QUEUE_SETTING_KEYS.map((key) => {
    const [value, source = ''] = [details[key], details.sources[key]];
    const from = source === '' || source === 'default' ? source : `from ${stripUnprintable(source)}`;
    return `setting      ${key.padEnd(21)} ${queueSettingText(key, value).padEnd(11)} ${from}`.trimEnd();
  });
