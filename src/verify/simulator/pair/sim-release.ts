/**
 * The release of a simulated server. Earlier releases know less than the current one. The simulation does not
 * run their old code, but filters everything that reaches or leaves the server. Their reaction to the rest was
 * tested with the real releases. They ignore unknown fields, except that the first release stores those of a
 * record, and then refuses its own store at the next start. An unknown frame ends the connection, and an
 * unknown operation the process. Source: PROTOCOL.md §2 Formats; test/support/processes/releases.ts.
 */
import { decodeOps } from '../../../core/broker/index.ts';
import {
  FIRST_FORMATS,
  FORMATS,
  readRecord,
  type Formats,
  type FormatTable,
  type Frame,
  type Hello,
  type ShareReading,
} from '../../../core/pair/index.ts';
import { readEntries } from '../../../core/replication/index.ts';
import type { Arbiter, Channel, StoreRoot } from '../../../ports/index.ts';
import type { SimHost } from './host.ts';

export type SimRelease = Readonly<{
  formats: FormatTable;
  channel: (inner: Channel, host: SimHost) => Channel;
  root: (inner: StoreRoot) => StoreRoot;
  arbiter: (inner: Arbiter) => Arbiter;
}>;

export const CURRENT_RELEASE: SimRelease = {
  formats: FORMATS,
  channel: (inner) => inner,
  root: (inner) => inner,
  arbiter: (inner) => inner,
};

const FRAMES: readonly string[] = [
  ...['hello', 'beat', 'state', 'cannotClaim', 'switchoverWanted', 'handover', 'session', 'join', 'delta'],
  ...['fullWanted', 'full', 'chunk', 'chunkTaken', 'chunksEnd', 'entries', 'committed', 'durable'],
  ...['proofWanted', 'proof', 'named'],
];

/** The fields that the first release has in those frames of replication that have gained some since. */
const REPLICATION_FIELDS: Partial<Record<Frame['type'], readonly string[]>> = {
  join: ['store', 'firstSeq', 'appliedSeq'],
  full: ['parted', 'origin', 'bytes'],
  chunk: ['number', 'body'],
  entries: ['committed', 'body'],
};

const OPERATIONS: readonly string[] = [
  ...['publish', 'openSession', 'subscribe', 'unsubscribe', 'settle', 'fireWill', 'dropWill', 'barrier'],
  ...['receive', 'release', 'assign', 'complete', 'closeSession', 'claimed', 'endSession', 'drop'],
  ...['dropRetained', 'reserve', 'hand', 'settleShared', 'bring', 'recall', 'endShared', 'access'],
];

/**
 * What a release knows and sends. `hello`, `beat`: the fields of these frames. Other frames have all the fields that
 * they have today, except for the handover and those in `replication`.
 */
type ReleaseFeatures = Readonly<{
  formats: Formats;
  operations: readonly string[];
  frames: readonly string[];
  replication: typeof REPLICATION_FIELDS;
  hello: readonly string[];
  beat: readonly string[];
  /** Stores records with unknown keys, which it can't read at its next start. */
  isCorruptedByKeys: boolean;
  /** Knows the note of rule Stop, relief files, and the field `yields` of a handover. */
  hasRelief: boolean;
}>;

const FIRST: ReleaseFeatures = {
  formats: FIRST_FORMATS,
  operations: OPERATIONS,
  frames: FRAMES,
  replication: REPLICATION_FIELDS,
  hello: ['protocol', 'server', 'incarnation', 'store', 'share', 'wasPassive', 'following', 'report'],
  beat: ['type', 'number', 'echo'],
  isCorruptedByKeys: true,
  hasRelief: false,
};

const SECOND: ReleaseFeatures = {
  ...FIRST,
  formats: { backchannel: 1, journal: 2, store: 2 },
  operations: [...OPERATIONS, 'adopt'],
  hello: [...FIRST.hello, 'release', 'answers'],
  beat: [...FIRST.beat, 'lacks', 'takesClients', 'uses', 'time'],
  isCorruptedByKeys: false,
};

const THIRD: ReleaseFeatures = {
  ...SECOND,
  formats: { backchannel: 1, journal: 3, store: 3 },
  operations: [...SECOND.operations, 'declareQueue', 'endQueue', 'send', 'fail'],
  hello: [...SECOND.hello, 'yourAddress'],
  beat: [...SECOND.beat, 'has', 'clients'],
  hasRelief: true,
};

const FOURTH: ReleaseFeatures = {
  ...THIRD,
  formats: { backchannel: 1, journal: 4, store: 4 },
  operations: [
    ...THIRD.operations,
    ...['defineQueue', 'purgeQueue', 'requeue', 'endIdleQueue', 'markUnused', 'submit', 'transact'],
  ],
};

const FIFTH: ReleaseFeatures = {
  ...FOURTH,
  formats: { backchannel: 2, journal: 5, store: 5 },
  operations: [...FOURTH.operations, 'pauseQueue', 'configureQueue'],
  frames: [...FRAMES, 'part', 'received'],
  replication: {
    join: ['store', 'firstSeq', 'appliedSeq', 'snapshot', 'part'],
    full: ['parted', 'origin', 'bytes', 'id'],
    chunk: ['number', 'body', 'offset'],
    entries: ['committed', 'body', 'offset'],
  },
  beat: [...FOURTH.beat, 'reads', 'sync'],
};

const SIXTH: ReleaseFeatures = {
  ...FIFTH,
  formats: { backchannel: 2, journal: 6, store: 6 },
  operations: [...FIFTH.operations, 'boundDeliveries'],
  beat: [...FIFTH.beat, 'writeMs'],
};

const SEVENTH: ReleaseFeatures = { ...SIXTH, hello: [...SIXTH.hello, 'isLetIn', 'badTailAfter'] };

/**
 * Creates the first release. `without`: further things that it does not know, if a test plants something new.
 */
export const firstRelease = (without: readonly string[] = []): SimRelease => earlierRelease(FIRST, without);

/** Creates release 0.2.0, which knows users whose passwords were hashed by Mosquitto, but no declared queues. */
export const secondRelease = (): SimRelease => earlierRelease(SECOND, []);

/** Creates release 0.3.0, which also knows declared queues and the witness, but no operation of format 4. */
export const thirdRelease = (): SimRelease => earlierRelease(THIRD, []);

/** Creates release 0.4.0, which also knows the queues of operators, and AMQP. */
export const fourthRelease = (): SimRelease => earlierRelease(FOURTH, []);

/** Creates release 0.5.0, which also knows backoff and paused queues, and sends large bodies in parts. */
export const fifthRelease = (): SimRelease => earlierRelease(FIFTH, []);

/** Creates release 0.6.0, which also knows delivery bounds, and reports how long its writes take. */
export const sixthRelease = (): SimRelease => earlierRelease(SIXTH, []);

/** Creates release 0.7.0, which has the same formats, and tells of a bad tail and of a note that lets it in. */
export const seventhRelease = (): SimRelease => earlierRelease(SEVENTH, []);

function earlierRelease(features: ReleaseFeatures, without: readonly string[]): SimRelease {
  const { formats, isCorruptedByKeys } = features;
  const operations = features.operations.filter((type) => !without.includes(type));
  /** True if it has stored a record with an unknown key, and will refuse its own store. */
  let isCorrupt = false;
  const receive = (frame: Frame, host: SimHost): Frame | null => {
    if (frame.type === 'entries' && !isKnown(frame.body, operations)) {
      host.crash();
      return null;
    }
    if (frame.type === 'named' && isCorruptedByKeys) isCorrupt ||= readRecord(frame.record) === null;
    return withKnownFields(frame, features);
  };
  return {
    formats: { ...FORMATS, knows: formats },
    channel: (inner, host) => ({
      open: (events) =>
        inner.open({
          ...events,
          ...(features.beat.includes('reads') ? {} : { receiving: () => undefined }),
          frame: (frame) => {
            if (!features.frames.includes(frame.type) || without.includes(frame.type))
              return inner.drop('an unreadable frame came');
            const received = receive(frame, host);
            if (received !== null) events.frame(received);
          },
        }),
      send: (frame) => inner.send(withKnownFields(frame, features)),
      backlog: () => inner.backlog(),
      drop: (why) => inner.drop(why),
      close: () => inner.close(),
    }),
    root: (inner) => ({
      open: () =>
        isCorrupt
          ? Promise.reject(new Error("identity.json can't be trusted: it is of another form"))
          : inner.open(),
      begin: (origin, pairId) => inner.begin(origin, pairId),
      swap: (previous, next, keep) => inner.swap(previous, next, keep),
      abandon: (next) => inner.abandon(next),
    }),
    arbiter: features.hasRelief ? CURRENT_RELEASE.arbiter : withoutNotes,
  };
}

/** Leaves no note when it stops, and looks for none (rule Stop). Knows no relief file. */
const withoutNotes = (inner: Arbiter): Arbiter => ({
  read: async () => {
    const outcome = await inner.read();
    return outcome.kind === 'read' ? { ...outcome, reading: unnoted(outcome.reading) } : outcome;
  },
  lock: async (lockTimeoutMs) => {
    const outcome = await inner.lock(lockTimeoutMs);
    return outcome.kind === 'held' ? { ...outcome, reading: unnoted(outcome.reading) } : outcome;
  },
  write: (request) => inner.write(request),
  release: () => inner.release(),
  committed: (stamp) => inner.committed(stamp),
  close: () => inner.close(),
});

function unnoted(reading: ShareReading): ShareReading {
  if (reading.kind !== 'record') return reading;
  const { left: _, ...bare } = reading;
  return bare;
}

/** Returns the frame without the fields that the release does not have. */
function withKnownFields(frame: Frame, { hello, beat, replication, hasRelief }: ReleaseFeatures): Frame {
  if (frame.type === 'hello') return { type: 'hello', hello: only(frame.hello, hello) };
  if (frame.type === 'handover') return only(frame, ['type', 'report', ...(hasRelief ? ['yields'] : [])]);
  const fields = replication[frame.type];
  if (fields !== undefined) return only(frame, ['type', 'session', ...fields]);
  return frame.type === 'beat' ? only(frame, beat) : frame;
}

/** All omitted fields are optional. */
const only = <T extends Hello | Frame>(value: T, fields: readonly string[]): T =>
  Object.fromEntries(Object.entries(value).filter(([name]) => fields.includes(name))) as T;

function isKnown(body: Uint8Array, operations: readonly string[]): boolean {
  const entries = readEntries(Buffer.from(body)) ?? [];
  return entries.every(
    (entry) =>
      entry.kind !== 'batch' || [...decodeOps(entry.body)].every(({ type }) => operations.includes(type)),
  );
}
