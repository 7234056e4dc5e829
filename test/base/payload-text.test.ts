/** How payloads and properties become text for terminals and pages. */
import { expect, test } from 'vitest';
import { payloadText, PAYLOAD_FORMATS, visibleText } from '../../src/base/index.ts';
import { messageLines } from '../../src/cli/terminal/message-lines.ts';
import { encodeMessageProperties } from '../../src/core/mqtt/index.ts';
import { messageViewOf } from '../../src/server/api/message-view.ts';
import { contentOf } from '../support/memory/broker-harness.ts';
import { messagePreview, messageSchema } from '../../src/reports/index.ts';

const UNSAFE = /[^\P{C}\t\n]|[\p{Zl}\p{Zp}]/u;
const HOSTILE = '\u001b]0;title\u0007\u001b[2J\r\u009b\u202e\u2066\u200b\u2028\u{e0041}';
const NONE = { isText: false, contentType: null, responseTopic: null, correlationData: null, user: [] };

test.each(PAYLOAD_FORMATS)('as %s, no payload leaves a control or an invisible character', (format) => {
  const everyByte = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte));
  const json = Buffer.from('{"\u009b\u202e":"\u2028\u{e0041}"}');
  for (const bytes of [Buffer.from(HOSTILE), everyByte, json, Buffer.concat([json, everyByte])])
    expect(payloadText(bytes, format)).not.toMatch(UNSAFE);
});

test('text shows what it has escaped, and each byte that is not UTF-8', () => {
  expect(visibleText('a\u001b[31m\n\u202eü')).toBe('a\\u001b[31m\\n\\u202eü');
  const bytes = Buffer.concat([
    Buffer.from('€😀'),
    Buffer.from([0xff, 0xed, 0xa0, 0x80, 0xc3]),
    Buffer.from('x\n'),
  ]);
  expect(payloadText(bytes, 'text')).toBe('€😀\\xff\\xed\\xa0\\x80\\xc3x\n');
});

test('auto takes hex for binary data, but not for text that was cut within a character', () => {
  expect(payloadText(Buffer.from([0, 0x41, 0xff]), 'auto')).toMatch(/^000000 {2}00 41 ff +\.A\.$/);
  expect(payloadText(Buffer.from('ab€').subarray(0, 4), 'auto', true)).toBe('ab');
});

test('JSON is indented and keeps its digits, the order of its keys and their repeats', () => {
  const json = '{"2":12345678901234567890.10,"1":[ ],"1":[1e999,{"a, b":"\\"{:"}]}';
  expect(payloadText(Buffer.from(json), 'auto').split('\n')).toEqual([
    ...['{', '  "2": 12345678901234567890.10,', '  "1": [],', '  "1": ['],
    ...['    1e999,', '    {', '      "a, b": "\\"{:"', '    }', '  ]', '}'],
  ]);
  expect(payloadText(Buffer.from('{"a":'), 'json')).toBe('{"a":');
});

test('deep or huge JSON does not grow without bounds', () => {
  const deep = '['.repeat(100_000) + ']'.repeat(100_000);
  expect(payloadText(Buffer.from(deep), 'json').length).toBeLessThan(deep.length + 1_000);
  const huge = `[${'1,'.repeat(500_000)}1]`;
  expect(payloadText(Buffer.from(huge), 'json') === huge).toBe(true);
});

test('a view has the properties, and states where it has cut them or the payload', () => {
  const user = [{ name: 'unit', value: 'bar' }];
  const named = { isText: true, contentType: 'text/plain', responseTopic: 'r', user };
  const properties = encodeMessageProperties({ ...named, correlationData: Uint8Array.of(1) });
  const view = messageViewOf({ ...contentOf('t', 'abcdef'), properties }, 4);
  expect(messageSchema.parse(view)).toMatchObject({
    ...{ bytes: 6, payload: btoa('abcd'), isCut: true },
    properties: { ...named, correlationData: 'AQ==', isCut: false },
  });
  expect(messagePreview(view)).toBe('abcd…');
  expect(messageLines(view).at(-1)).toBe('Only the first 4 B of 6 B are shown.');
  const many = encodeMessageProperties({ ...NONE, user: Array.from({ length: 20_000 }, () => user).flat() });
  const cut = messageViewOf({ ...contentOf('t', ''), properties: many }, 4).properties;
  expect([cut.user.length, cut.isCut]).toEqual([100, true]);
});

test('in a terminal, no part of a message can start a line of its own', () => {
  const text = `${HOSTILE}\ntopic         forged`;
  const user = [{ name: text, value: text }];
  const properties = encodeMessageProperties({
    ...NONE,
    contentType: text,
    correlationData: Buffer.from(text),
    user,
  });
  const output = messageLines(messageViewOf({ ...contentOf(text, text), properties }, 999), 'text').join(
    '\n',
  );
  expect(output).not.toMatch(UNSAFE);
  expect(output.match(/^topic/gm)).toHaveLength(1);
});
