/** How the texts and the faults of another MQTT broker are shown. */
import { expect, test } from 'vitest';
import { Decoder, type Packet } from '../../../../src/core/mqtt/index.ts';
import type { Forwarding } from '../../../../src/features/forwards/ports.ts';
import { MemoryStream } from '../../../../src/verify/simulator/forwards/memory-stream.ts';
import { SimClock } from '../../../../src/verify/simulator/time/sim-clock.ts';
import { MINUTE_MS, publishAll } from './forward-harness.ts';
import { MemoryPair } from './memory-pair.ts';

const PASSWORD = Buffer.from('SeKrEt/ToKeN+123456');
const [CONNACK, PUBACK, SUBACK, DISCONNECT] = [0x20, 0x40, 0x90, 0xe0];
const [REASON_STRING, SERVER_REFERENCE] = [0x1f, 0x1c];
const NOT_AUTHORIZED = 0x87;

const packet = (head: number, ...body: number[]): number[] => [head, body.length, ...body];
const property = (id: number, text: string): number[] => [
  text.length + 3,
  id,
  0,
  text.length,
  ...Buffer.from(text),
];

/** Returns the bytes that the broker sends; null for the usual answer. */
type Answer = (heard: Packet) => number[] | null;

const CLOSE: number[] = [];

function usual(heard: Packet): number[] {
  if (heard.type === 'connect') return packet(CONNACK, 0, 0, 0);
  if (heard.type === 'subscribe') return packet(SUBACK, heard.packetId >> 8, heard.packetId & 0xff, 0, 1);
  return heard.type === 'publish' ? packet(PUBACK, 0, heard.packetId) : [];
}

/** Returns everything that operators can read: the status in each second, the log, `testConnection`, and dead letters. */
async function shownAfter(answer: Answer, mqtt = {}): Promise<string> {
  const clock = new SimClock();
  const dial: Forwarding['dial'] = async (_, events) =>
    MemoryStream.connect(clock, events, (far) => {
      const decoder = new Decoder(1e6);
      const data = (bytes: Buffer): void => {
        decoder.push(bytes);
        for (let heard = decoder.next(); heard !== null; heard = decoder.next())
          if (answer(heard) === CLOSE) far.destroy();
          else far.write(Buffer.from(answer(heard) ?? usual(heard)));
      };
      return { data, drained: () => undefined, ended: () => undefined, closed: () => undefined };
    });
  const pair = await MemoryPair.begin({
    ...{ clock, dial },
    forwards: { far: { from: ['plant/#'], to: ['mqtt://far'], back: { from: ['cmd/#'] }, mqtt } },
    forwarding: { credentials: async () => ({ user: 'u', password: PASSWORD, expiresAt: null }) },
  });
  publishAll(pair, ['plant/bad=1', 'plant/good=2', 'plant/bad=3']);
  const shown: unknown[] = [];
  void pair.admin.testConnection('far').then((result) => shown.push(result));
  for (let ms = 0; ms < MINUTE_MS; ms += 1_000) {
    await clock.run(1_000);
    shown.push(pair.admin.list());
  }
  // The journal has the reasons of dead letters.
  return JSON.stringify([shown, pair.lines]) + Buffer.concat(pair.serving.proposals.bodies).toString();
}

const isBad = (heard: Packet): heard is Extract<Packet, { type: 'publish' }> =>
  heard.type === 'publish' && heard.topic === 'plant/bad';

const ECHOES: Readonly<Record<string, (text: string) => Answer>> = {
  CONNACK: (text) => (heard) =>
    heard.type === 'connect' ? packet(CONNACK, 0, NOT_AUTHORIZED, ...property(REASON_STRING, text)) : null,
  'a server reference': (text) => (heard) =>
    heard.type === 'connect' ? packet(CONNACK, 0, 0x9d, ...property(SERVER_REFERENCE, text)) : null,
  PUBACK: (text) => (heard) =>
    isBad(heard) ? packet(PUBACK, 0, heard.packetId, NOT_AUTHORIZED, ...property(REASON_STRING, text)) : null,
  DISCONNECT: (text) => (heard) =>
    isBad(heard) ? packet(DISCONNECT, NOT_AUTHORIZED, ...property(REASON_STRING, text)) : null,
};

test.each(Object.entries(ECHOES))('a password that the broker repeats in %s is hidden', async (_, echo) => {
  const plain = PASSWORD.toString();
  for (const form of [
    plain,
    encodeURIComponent(plain),
    PASSWORD.toString('base64'),
    PASSWORD.toString('hex'),
  ]) {
    const shown = await shownAfter(echo(`wrong password ${form}!`));
    expect(shown).toContain('wrong password …!');
    expect(shown).not.toContain(form.slice(0, 6));
  }
});

test('the text of a SUBACK is not shown', async () => {
  const text = property(REASON_STRING, PASSWORD.toString());
  const shown = await shownAfter((heard) =>
    heard.type === 'subscribe'
      ? packet(SUBACK, heard.packetId >> 8, heard.packetId & 0xff, ...text, NOT_AUTHORIZED)
      : null,
  );
  expect(shown).toContain('refuses the subscription');
  expect(shown).not.toContain('SeKrEt');
});

test('a packet that breaks the protocol or is too large is described in one sentence', async () => {
  const sending = (bytes: number[]): Promise<string> => shownAfter((heard) => (isBad(heard) ? bytes : null));
  expect(await sending([0x30, 0xff, 0xff, 0xff, 0x7f, 0])).toContain(
    `"far announced a packet of more than 32 MiB, which a forward can't receive"`,
  );
  expect(await sending([0x10, 0])).toContain('"far violated MQTT 5: packet type 1');
});

test.each([
  ['5', packet(CONNACK, 0, 0x9a, 0)],
  ['3.1.1', CLOSE],
])(
  'if a broker without retained messages refuses the will in MQTT %s, the advice names mqtt.status',
  async (version, refusal) => {
    const shown = await shownAfter(() => refusal, { version, status: 'site/online' });
    expect(shown).toContain('mqtt.status needs retained messages');
  },
);
