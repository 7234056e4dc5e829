/** Basic tools that at least three directories use. This directory imports no other. */
export { amountsIn, SIZE_UNITS, TIME_UNITS, yesOrNo } from './amount.ts';
export { assert, AssertionFault, present, unreachable } from './assert.ts';
export { type Branded } from './brand.ts';
export { ByteReader, ByteWriter, BytesEnded } from './bytes.ts';
export { type Cancel, type Clock } from './clock.ts';
export { CodedFault } from './coded-fault.ts';
export { errorCode, errorText, nullIfMissing } from './errors.ts';
export { type Log, type LogLevel, type LogLine } from './log.ts';
export { mountAbove, mountOption, mountsIn, type MountEntry } from './mount-table.ts';
export { NumberTable } from './number-table.ts';
export {
  oddCharacter,
  placeholderIn,
  plainWord,
  splitCharacter,
  trimmedText,
  typedFault,
  wordQuote,
} from './odd-character.ts';
export {
  choice,
  condition,
  count,
  flag,
  list,
  milliseconds,
  named,
  networkPort,
  path,
  seconds,
  size,
  text,
  type AnyOption,
  type Condition,
  type Options,
  type OptionTree,
  type Relation,
  type ValuesOf,
} from './option.ts';
export { hintsFor, unitOf } from './pair-hints.ts';
export { type Random } from './random.ts';
export { RareWarnings } from './rare-warnings.ts';
export { savedLike, savedText, TEXT_BYTES_MAX, whyNotRead } from './saved-text.ts';
export { bytesText } from './size-text.ts';
export { filterWarning, isMqttText, isTopicFilter } from './topic-filter.ts';
export { shellWord, shellWords } from './shell-word.ts';
export { dateText, minuteText } from './date-text.ts';
export { putText, textSize } from './utf8.ts';
