/**
 * Sends corrupt packets of both versions to the decoder: whole, in random pieces, and byte by byte. The
 * decoder may only return packets and violations. They must be the same for all pieces and for any
 * surrounding memory. Its views must stay within their packet, and it must keep no more than the largest
 * allowed packet. Forwarded messages must be valid, so each PUBLISH is written and read again. Anything else
 * is a finding. The same seed gives the same packets.
 */
import {
  Decoder,
  MqttViolation,
  packetWriter,
  type ProtocolLevel,
  type Packet,
} from '../../../src/core/mqtt/index.ts';
import { SimRandom } from '../../../src/verify/simulator/time/sim-random.ts';
import { corpusFrom, mutated, type Corpus } from './mutations.ts';

/** Longer than most valid packets, so that both sides of the limit are tested. */
const PACKET_SIZE_MAX = 400;

export type FuzzTally = {
  /** The number of mutated packets, each decoded at least three times. */
  packets: number;
  /** Mutated packets that were still valid. */
  accepted: number;
  /** The violations of the others, by code and clause. */
  violations: Map<string, number>;
  /** Each with the bytes that cause it, in hexadecimal. */
  findings: string[];
};

/** Decodes `packets` mutated packets. `progress`: called regularly. */
export async function fuzz(
  seed: number,
  packets: number,
  progress: (tally: FuzzTally) => void = () => undefined,
): Promise<FuzzTally> {
  const random = new SimRandom(seed);
  const tally: FuzzTally = { packets: 0, accepted: 0, violations: new Map(), findings: [] };
  let corpus = await corpusFrom(seed);
  while (tally.packets < packets && tally.findings.length < 10) {
    if (tally.packets % 20_000 === 0 && tally.packets > 0) {
      corpus = await corpusFrom(seed + tally.packets);
      progress(tally);
    }
    tryOne(random, corpus, tally);
    tally.packets += 1;
  }
  return tally;
}

function tryOne(random: SimRandom, corpus: Corpus, tally: FuzzTally): void {
  const { hello, others } = random.oneOf(corpus);
  const first = random.oneOf(hello);
  const isFirst = random.chance(0.2);
  const spoilt = mutated(isFirst ? first : random.oneOf(others), random.oneOf(others), random);
  const parts = isFirst ? [spoilt, random.oneOf(others)] : [first, spoilt, random.oneOf(others)];
  const stream = Buffer.concat(parts);
  try {
    const whole = decode([among(stream, 0x00)]);
    const faults = [
      ...whole.faults,
      ...differences('lying among other bytes', whole, decode([among(stream, 0xff)])),
      ...differences('cut at random', whole, decode(pieces(stream, random))),
      ...differences('byte by byte', whole, decode(singleBytes(stream))),
    ];
    for (const fault of faults) tally.findings.push(`${fault}: ${stream.toString('hex')}`);
    const last = whole.said.at(-1) ?? '';
    if (!last.startsWith('LS_')) tally.accepted += 1;
    else {
      const [code = ''] = last.split(' ');
      const kind = `${code} ${/\[(.*)\]$/.exec(last)?.[1] ?? ''}`.trim();
      tally.violations.set(kind, (tally.violations.get(kind) ?? 0) + 1);
    }
  } catch (failure) {
    tally.findings.push(`${String(failure)}: ${stream.toString('hex')}`);
  }
}

type Outcome = Readonly<{ said: readonly string[]; faults: readonly string[] }>;

const differences = (how: string, one: Outcome, other: Outcome): string[] => {
  const same = one.said.length === other.said.length && one.said.every((text, n) => text === other.said[n]);
  return [...(same ? [] : [`${how} it was read otherwise`]), ...other.faults];
};

/**
 * Returns the packets as text, and the violation with its code, if there was one. Other exceptions are thrown
 * again.
 */
function decode(chunks: readonly Buffer[]): Outcome {
  const decoder = new Decoder(PACKET_SIZE_MAX);
  const said: string[] = [];
  const faults: string[] = [];
  let level: ProtocolLevel = 4;
  let pushed = 0;
  try {
    for (const chunk of chunks) {
      decoder.push(chunk);
      pushed += chunk.length;
      while (true) {
        const start = pushed - decoder.bufferedBytes;
        const packet = decoder.next();
        if (packet === null) break;
        if (packet.type === 'connect') level = packet.level;
        // If everything arrives in one chunk, views can be distinguished from copies and located.
        if (chunks.length === 1)
          faults.push(...outsiders(packet, chunk, start, pushed - decoder.bufferedBytes));
        said.push(textOf(packet));
        if (packet.type === 'publish' && packet.topic !== '') faults.push(...rewritten(packet, level));
      }
      if (decoder.bufferedBytes > PACKET_SIZE_MAX) faults.push(`${decoder.bufferedBytes} bytes are kept`);
    }
  } catch (failure) {
    if (!(failure instanceof MqttViolation)) throw failure;
    said.push(`${failure.code} ${failure.reason} ${failure.level ?? ''} ${failure.message}`);
  }
  return { said, faults };
}

const textOf = (packet: Packet): string =>
  JSON.stringify(packet, (_key, value: unknown) =>
    value instanceof Uint8Array ? Buffer.from(value).toString('hex') : value,
  );

/** Returns views into the chunk that are outside their packet, which is from `start` to `end`. */
function outsiders(packet: Packet, chunk: Buffer, start: number, end: number): string[] {
  const views: (Uint8Array | null)[] = [];
  if (packet.type === 'publish') views.push(packet.payload, packet.properties);
  if (packet.type === 'connect')
    views.push(packet.password, packet.will?.payload ?? null, packet.will?.properties ?? null);
  if (packet.type === 'connect' || packet.type === 'auth') views.push(packet.authentication?.data ?? null);
  const isOutside = (view: Uint8Array | null): boolean => {
    if (view === null || view.length === 0 || view.buffer !== chunk.buffer) return false;
    const at = view.byteOffset - chunk.byteOffset;
    return at < start || at + view.length > end;
  };
  return views.some(isOutside) ? [`a ${packet.type} shows bytes beyond it`] : [];
}

/** The PUBLISH for a subscriber with the same version must be as well-formed as the original. */
function rewritten(packet: Extract<Packet, { type: 'publish' }>, level: ProtocolLevel): string[] {
  const writer = packetWriter({
    level,
    packetSizeMax: null,
    wantsProblemInformation: true,
    isV31: false,
    publishCache: null,
  });
  const { topic, payload, properties, qos, packetId, isRetained, isDup, expirySeconds } = packet;
  const decoder = new Decoder(2 * PACKET_SIZE_MAX);
  if (level === 5) {
    decoder.push(Buffer.from('100d00044d5154540502000000000000', 'hex').subarray(0, 15));
    decoder.next();
  }
  decoder.push(
    writer.publish(
      { address: topic, payload, properties },
      { qos, packetId, isRetained, isDup, ids: [], alias: null, expirySeconds },
    ),
  );
  const again = decoder.next();
  return again !== null && textOf(again) === textOf({ ...packet, alias: 0 })
    ? []
    : ['a PUBLISH that was read can not be sent on as it is'];
}

/** Returns the same bytes in a larger buffer with other content. */
function among(stream: Buffer, filling: number): Buffer {
  const memory = Buffer.alloc(stream.length + 64, filling);
  stream.copy(memory, 32);
  return memory.subarray(32, 32 + stream.length);
}

const singleBytes = (stream: Buffer): Buffer[] =>
  Array.from({ length: stream.length }, (_, at) => stream.subarray(at, at + 1));

function pieces(stream: Buffer, random: SimRandom): Buffer[] {
  const found: Buffer[] = [];
  for (let at = 0; at < stream.length;) {
    const end = at + 1 + random.below(random.chance(0.5) ? 4 : 60);
    found.push(stream.subarray(at, end));
    at = end;
  }
  return found;
}
