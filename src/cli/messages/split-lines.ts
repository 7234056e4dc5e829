/** Splits input into lines, each of which becomes a message. */
import { usageError } from './client-options.ts';

/** Leaves space for the topic in the longest packet of MQTT. */
export const MESSAGE_BYTES_MAX = 255 * 1024 * 1024;

const [CR, LF] = [13, 10];
const UTF8_BOM = Buffer.from([0xef, 0xbb, 0xbf]);

/**
 * Keeps the bytes as they are, without line ends and a byte order mark. Skips empty lines, because an empty retained
 * message would remove the previous one.
 */
export async function* linesOf(input: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let isFirst = true;
  for await (const rawLine of split(input)) {
    if (isFirst && /^(fffe|feff)/.test(rawLine.toString('hex', 0, 2)))
      throw usageError('standard input', 'it is UTF-16. Save it as UTF-8');
    const start = isFirst && rawLine.subarray(0, UTF8_BOM.length).equals(UTF8_BOM) ? UTF8_BOM.length : 0;
    const line = rawLine.subarray(start, rawLine.at(-1) === CR ? -1 : undefined);
    isFirst = false;
    if (line.length > 0) yield line;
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
  yield Buffer.concat(pieces);
}
