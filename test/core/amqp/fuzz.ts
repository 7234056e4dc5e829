/**
 * Fuzzes the AMQP codec and engine. A round decodes a corrupt value, and then holds a conversation of random frames,
 * some of them corrupt, with a handler that answers late and gives random commands. The checks:
 * - nothing but `AmqpViolation` is thrown, and a value that is accepted survives being written and read again
 * - the server's frames keep the rules of `FrameChecker`, and are the same however the input is cut
 * - each accepted link ends once, each unsettled message gets one outcome or is returned, and no memory stays held
 */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import {
  ACCEPTED,
  AmqpConnection,
  amqpCoordinator,
  amqpError,
  AmqpReader,
  amqpSource,
  amqpTarget,
  AmqpViolation,
  CONDITION,
  decodeAmqpValue,
  encodeAmqpFrame,
  encodeAmqpValue,
  PROTOCOL_HEADER,
  RELEASED,
  type AmqpLink,
  type DeliveryState,
  type IncomingLink,
  type OutgoingLink,
  type PerformativeDraft,
} from '../../../src/core/amqp/index.ts';
import { SimRandom } from '../../../src/verify/simulator/time/sim-random.ts';
import { FrameChecker } from './frame-checker.ts';
import { OUTCOMES } from './raw-client.ts';
import { anyValue } from './values.ts';

export type AmqpFuzzTally = {
  rounds: number;
  /** Corrupt values that were still valid, and messages in either direction. */
  accepted: number;
  messages: number;
  /** How often each kind of violation was found. */
  readonly violations: Map<string, number>;
  readonly findings: string[];
};

const ERROR = amqpError(CONDITION.notAllowed, 'long '.repeat(200));
const EDGES = [0, 1, 2, 0x40, 0x45, 0x7f, 0x80, 0xc0, 0xd0, 0xe0, 0xf0, 0xff];

export async function fuzzAmqp(seed: number, rounds: number): Promise<AmqpFuzzTally> {
  const tally: AmqpFuzzTally = { rounds: 0, accepted: 0, messages: 0, violations: new Map(), findings: [] };
  const values = (await fc.sample(anyValue, { seed, numRuns: 200 })).map(encodeAmqpValue);
  const seeds = new SimRandom(seed);
  for (; tally.rounds < rounds && tally.findings.length < 10; tally.rounds += 1) {
    const random = new SimRandom(seeds.below(2 ** 32));
    try {
      checkValue(mutated(random.oneOf(values), random), tally);
      const input = conversation(random);
      const handlerSeed = random.below(2 ** 32);
      const whole = new FuzzServer(handlerSeed, tally).run([input]);
      assert.deepEqual(new FuzzServer(handlerSeed, tally).run(pieces(input, random)), whole);
    } catch (error) {
      tally.findings.push(`round ${tally.rounds}: ${(error as Error).stack}`);
    }
  }
  return tally;
}

function count(tally: AmqpFuzzTally, { message }: AmqpViolation): void {
  const kind = message.replace(/0x\w+|(?<![.§\d])\d+(?![.\d])/g, 'N');
  tally.violations.set(kind, (tally.violations.get(kind) ?? 0) + 1);
}

function checkValue(bytes: Buffer, tally: AmqpFuzzTally): void {
  let value;
  try {
    value = decodeAmqpValue(bytes);
  } catch (error) {
    if (!(error instanceof AmqpViolation)) throw error;
    return count(tally, error);
  }
  tally.accepted += 1;
  const reader = new AmqpReader(bytes);
  reader.skip();
  assert.equal(reader.left, 0);
  assert.deepEqual(decodeAmqpValue(encodeAmqpValue(value)), value);
}

function mutated(bytes: Buffer, random: SimRandom): Buffer {
  const at = random.below(bytes.length);
  const byte = Buffer.of(random.chance(0.5) ? random.oneOf(EDGES) : random.below(256));
  const [inserted, removed] = random.oneOf([
    [byte, 1],
    [byte, 1],
    [byte, 1],
    [byte, 0],
    [Buffer.alloc(0), 1],
    [bytes.subarray(random.below(bytes.length)), random.below(9)],
  ] as const);
  return Buffer.concat([bytes.subarray(0, at), inserted, bytes.subarray(at + removed)]);
}

function pieces(bytes: Buffer, random: SimRandom): Buffer[] {
  const result: Buffer[] = [];
  const sizeMax = random.oneOf([3, 40, 2000]);
  for (let at = 0; at < bytes.length; at += result.at(-1)?.length ?? 0)
    result.push(bytes.subarray(at, at + 1 + random.below(sizeMax)));
  return result;
}

/** Returns a client's bytes. Most frames fit what it has sent before, so that a conversation gets far. */
function conversation(random: SimRandom): Buffer {
  const frames: Buffer[] = [];
  const slips = (): boolean => random.chance(0.01);
  const add = (channel: number, body: PerformativeDraft, payload?: Buffer): void => {
    const frame = encodeAmqpFrame(slips() ? random.below(5) : channel, body, payload);
    frames.push(slips() ? mutated(frame, random) : frame);
  };
  const orNull = <T>(these: readonly T[]): T | null => (random.chance(0.35) ? null : random.oneOf(these));
  const transactionId = Buffer.from('t');
  const state = (): DeliveryState | null =>
    orNull<DeliveryState>([
      ...[ACCEPTED, ACCEPTED, RELEASED],
      { type: 'received', section: 0, offset: 0 },
      { type: 'transactionalState', transactionId, outcome: orNull([ACCEPTED]) },
    ]);
  const windows = () => ({
    nextOutgoingId: 0,
    incomingWindow: random.oneOf([0, 2, 9, 1000]),
    outgoingWindow: 9,
  });
  if (random.chance(0.5)) {
    frames.push(PROTOCOL_HEADER.sasl);
    add(0, { type: 'saslInit', mechanism: 'PLAIN', response: Buffer.from('\0a\0b') });
  }
  frames.push(slips() ? mutated(PROTOCOL_HEADER.amqp, random) : PROTOCOL_HEADER.amqp);
  add(0, { type: 'open', containerId: 'c', frameSizeMax: random.oneOf([512, 4096]), desired: ['a'] });
  /** For each channel, the links by handle: true for a receiver. */
  const sessions = new Map<number, Map<number, boolean>>();
  for (let left = random.below(120); left > 0; left -= 1) {
    const [channel, handle] = [random.below(2), slips() ? random.below(6) : random.below(3)];
    const links = sessions.get(channel);
    const isReceiver = slips() ? (orNull([true, false]) ?? undefined) : links?.get(handle);
    if (links === undefined) {
      add(channel, { type: 'begin', ...windows() });
      sessions.set(channel, new Map());
    } else if (random.chance(0.02)) {
      add(channel, { type: random.chance(0.9) ? 'end' : 'close' });
      sessions.delete(channel);
    } else if (isReceiver === undefined) {
      const role = random.chance(0.5);
      const source = amqpSource({
        address: 'q'.repeat(slips() ? 600 : 1),
        outcomes: random.oneOf([[], OUTCOMES]),
      });
      const target = orNull([amqpTarget({ address: 'q' }), amqpCoordinator([])]);
      const receiverSettleMode = random.oneOf(['first', 'second'] as const);
      add(channel, {
        type: 'attach',
        name: 'l',
        handle,
        isReceiver: role,
        source,
        target,
        receiverSettleMode,
      });
      links.set(handle, role);
    } else if (random.chance(0.08)) {
      add(channel, { type: 'detach', handle, isClosed: random.chance(0.5) });
      links.delete(handle);
    } else if (random.chance(isReceiver ? 0.5 : 0.1)) {
      const link = { handle, credit: random.below(9), deliveryCount: orNull([random.below(9), 2 ** 32 - 1]) };
      const flags = { drain: random.chance(0.3), echo: random.chance(0.1), nextIncomingId: random.below(20) };
      add(channel, { type: 'flow', ...windows(), ...flags, ...(random.chance(0.8) ? link : {}) });
    } else if (isReceiver) {
      const [first, last] = [random.below(9), orNull([random.below(9), 2 ** 31])];
      add(channel, {
        type: 'disposition',
        isReceiver,
        first,
        last,
        isSettled: random.chance(0.7),
        state: state(),
      });
    } else {
      const flags = {
        hasMore: random.chance(0.4),
        isSettled: random.chance(0.2),
        isAborted: random.chance(0.05),
      };
      const ids = {
        deliveryId: random.chance(0.9) ? handle : 9,
        tag: transactionId,
        format: slips() ? 1 : 0,
      };
      add(
        channel,
        { type: 'transfer', handle, ...ids, ...flags, state: state() },
        Buffer.alloc(random.oneOf([0, 9, 700])),
      );
    }
  }
  return Buffer.concat(frames);
}

/** Its random choices depend only on the frames, and not on how they are cut. */
class FuzzServer {
  readonly #random: SimRandom;
  readonly #tally: AmqpFuzzTally;
  readonly #connection: AmqpConnection;
  readonly #checker = new FrameChecker();
  readonly #output: Uint8Array[] = [];
  readonly #later: (() => unknown)[] = [];
  readonly #links = new Set<AmqpLink>();
  /** The messages that were sent and have no outcome yet. */
  readonly #open = new Set<object>();
  #heldBytes = 0;

  constructor(seed: number, tally: AmqpFuzzTally) {
    this.#random = new SimRandom(seed);
    this.#tally = tally;
    const connection: AmqpConnection = new AmqpConnection({
      containerId: 's',
      limits: {
        frameSizeMax: 2048,
        channelMax: 3,
        handleMax: 4,
        sessionsMax: 3,
        linksMax: 4,
        messageSizeMax: 2000,
        idleTimeout: 0,
      },
      write: (bytes) => {
        this.#output.push(bytes);
        this.#checker.read(bytes);
      },
      budget: {
        take: (bytes) => {
          if (this.#heldBytes + bytes > 2500) return 'the budget is used up';
          this.#heldBytes += bytes;
          return null;
        },
        giveBack: (bytes) => (this.#heldBytes -= bytes),
      },
      handler: {
        saslMechanisms: () => ['PLAIN'],
        saslInit: () => this.#soon(() => connection.saslOutcome('ok')),
        saslResponse: () => assert.fail('a response without a challenge'),
        open: ({ frameSizeMax }) => {
          this.#checker.allow(frameSizeMax);
          this.#soon(() => connection.open({ offered: [], properties: new Map() }));
        },
        incomingLink: (link) => this.#soon(() => this.#acceptIncoming(link)),
        outgoingLink: (link) => this.#soon(() => this.#acceptOutgoing(link as OutgoingLink<object>)),
        violated: (violation) => count(tally, violation),
        transactionBroken: () => this.#mayDisturb(),
        closed: (violation) => {
          assert.equal(this.#links.size, 0, 'all links end before the connection');
          if (violation !== null) count(tally, violation);
        },
      },
    });
    this.#connection = connection;
  }

  /** Returns the server's bytes. */
  run(input: readonly Buffer[]): Buffer {
    const connection = this.#connection;
    for (const piece of input) {
      connection.receive(piece);
      while (connection.step()) {
        while (connection.isWaiting || (this.#later.length > 0 && this.#random.chance(0.5)))
          (this.#later.shift() ?? assert.fail('the engine waits for an answer that is not due'))();
        if (this.#random.chance(0.3)) connection.flush();
      }
    }
    connection.flush();
    connection.lose();
    const writes = this.#output.length;
    while (this.#later.length > 0) this.#later.shift()?.();
    connection.flush();
    assert.deepEqual(
      [this.#links.size, this.#open.size, this.#heldBytes, this.#output.length],
      [0, 0, 0, writes],
    );
    return Buffer.concat(this.#output);
  }

  /** Runs the action now or later. */
  #soon(action: () => unknown): void {
    this.#mayDisturb();
    if (this.#random.chance(0.5)) action();
    else this.#later.push(action);
  }

  #mayDisturb(): void {
    if (this.#random.chance(0.002)) this.#connection.close(ERROR);
    if (this.#random.chance(0.02) && this.#links.size > 0) this.#random.oneOf([...this.#links]).close(ERROR);
  }

  #detaching(link: AmqpLink): { detaching?: () => void } {
    return this.#random.chance(0.5) ? {} : { detaching: () => this.#soon(() => link.close(null)) };
  }

  #acceptIncoming(link: IncomingLink): void {
    if (this.#random.chance(0.05)) return link.close(ERROR);
    const isAccepted = link.accept(
      {},
      {
        ...this.#detaching(link),
        message: (delivery) => {
          assert.ok(this.#links.has(link) && delivery.payload.length <= 2000);
          this.#tally.messages += 1;
          this.#soon(() =>
            this.#random.chance(0.9) ? link.settle(delivery, ACCEPTED) : link.reject(delivery, ERROR),
          );
        },
        detached: () => assert.ok(this.#links.delete(link), 'a link ends once'),
      },
    );
    if (isAccepted) this.#links.add(link);
    link.setCapacity(this.#random.oneOf([1, 4, 50]));
  }

  #acceptOutgoing(link: OutgoingLink<object>): void {
    if (this.#random.chance(0.05)) return link.close(ERROR);
    const send = (): void => {
      while (link.canSend && this.#random.chance(0.8)) {
        const parts = [Buffer.alloc(3), Buffer.alloc(this.#random.oneOf([0, 9, 3000]))];
        this.#tally.messages += 1;
        if (this.#random.chance(0.2)) link.sendSettled(parts);
        else {
          this.#open.add(parts);
          link.send(parts, parts);
        }
      }
      link.drained();
    };
    const isAccepted = link.accept(
      {},
      {
        ...this.#detaching(link),
        flow: () => this.#soon(send),
        outcome: (delivery) => {
          assert.ok(this.#open.delete(delivery.context), 'a message gets one outcome');
          this.#soon(() => link.settle(delivery, ACCEPTED));
        },
        detached: (_, open) => {
          assert.ok(this.#links.delete(link), 'a link ends once');
          for (const context of open)
            assert.ok(this.#open.delete(context), 'a returned message has no outcome');
          this.#mayDisturb();
        },
      },
    );
    if (isAccepted) this.#links.add(link);
  }
}
