/** Splits input into lines, each of which becomes a message. */
import { platform } from '../../io/platform/index.ts';
import { usageError } from './client-options.ts';

/** Leaves space for the topic in the longest packet of MQTT. */
export const MESSAGE_BYTES_MAX = 255 * 1024 * 1024;

const [CR, LF, CTRL_Z] = [13, 10, 26];
/** A byte order mark, or only characters with a zero byte each. */
const UTF16 = /^(?:\xff\xfe|\xfe\xff|\0?(?:[\t\r -\xff]\0){2,}[^]?$)/;
const UTF8_BOM = Buffer.from([0xef, 0xbb, 0xbf]);

/**
 * Keeps the bytes as they are, without line ends and a byte order mark. Skips empty lines, because an empty retained
 * message would remove the previous one.
 */
export async function* linesOf(input: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let isFirst = true;
  for await (const rawLine of split(platform.recodesPipes ? asUtf8(input) : input)) {
    if (isFirst && UTF16.test(rawLine.toString('latin1', 0, 64)))
      throw usageError('standard input', 'it is UTF-16. Save it as UTF-8');
    // Files that were joined have a mark each.
    const start = rawLine.subarray(0, UTF8_BOM.length).equals(UTF8_BOM) ? UTF8_BOM.length : 0;
    const line = rawLine.subarray(start, rawLine.at(-1) === CR ? -1 : undefined);
    if (isFirst && line.includes(CR))
      console.error(
        "Only LF ends a message, and the first one contains CR. To split there, use tr '\\r' '\\n'.",
      );
    isFirst = false;
    if (line.length > 0) yield line;
  }
}

/** Windows PowerShell writes its files in UTF-16, with a byte order mark. */
async function* asUtf8(input: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const decoder = new TextDecoder('utf-16le');
  let isUtf16: boolean | undefined;
  for await (const chunk of input) {
    isUtf16 ??= chunk[0] === 0xff && chunk[1] === 0xfe;
    yield isUtf16 ? Buffer.from(decoder.decode(chunk, { stream: true })) : chunk;
  }
}

async function* split(input: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let [pieces, size] = [new Array<Buffer>(), 0];
  for await (const chunk of input) {
    let rest = chunk;
    for (let end = rest.indexOf(LF); end !== -1; end = rest.indexOf(LF)) {
      yield Buffer.concat([...pieces, rest.subarray(0, end)]);
      [pieces, size, rest] = [[], 0, rest.subarray(end + 1)];
    }
    pieces.push(rest);
    size += rest.length;
    if (size > MESSAGE_BYTES_MAX) throw usageError('standard input', 'a line is longer than MQTT allows');
  }
  const last = Buffer.concat(pieces);
  // Some programs of Windows end a file with this character.
  if (last.length !== 1 || last[0] !== CTRL_Z) yield last;
}
