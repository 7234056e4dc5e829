/**
 * Formats JSON for terminals and programs. Control characters in names are escaped, so that they don't affect a
 * terminal.
 */
import { platform } from '../../io/platform/index.ts';

/** Excludes line ends: JSON has already escaped those within strings. */
const UNPRINTABLE = /[^\P{C}\n]|[\p{Zl}\p{Zp}]/gu;

export const jsonText = (value: unknown, space = 2): string =>
  escapeUnprintableJson(JSON.stringify(value, null, space));

export const escapeUnprintableJson = (json: string): string => jsonForOutput(escape(json, UNPRINTABLE));

/** Only ASCII survives a shell that changes the encoding of standard output. */
export const jsonForOutput = (json: string): string =>
  platform.recodesPipes && !process.stdout.isTTY ? escape(json, /\P{ASCII}/gu) : json;

const escape = (json: string, characters: RegExp): string =>
  json.replaceAll(characters, (character) =>
    Array.from(
      { length: character.length },
      (_, at) => `\\u${character.charCodeAt(at).toString(16).padStart(4, '0')}`,
    ).join(''),
  );
