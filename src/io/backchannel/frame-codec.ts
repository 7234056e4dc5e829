/**
 * Encodes frames as msgpack maps, with bodies as bin. Records (`useRecords`) are off: shared ones depend on
 * the order of frames, and a new decoder must be able to read any frame. A frame from the peer is checked
 * completely before the runtime sees it, because the peer may run another release.
 * Source: core/pair/frames.ts.
 */
import { Packr } from 'msgpackr';
import { SERVERS, type ServerName, type StateCapacity, type StateName } from '../../base/index.ts';
import type {
  ArbitrationRecord,
  EpochStart,
  Formats,
  Frame,
  Hello,
  KnownAddress,
  UnmetNeed,
  Release,
  ReplicationSession,
  ShareView,
  Stamp,
  StateReport,
  StoreFormats,
  StoreId,
  StoreView,
  BodyPosition,
  ClockReport,
} from '../../core/pair/index.ts';
import type { SyncReport } from '../../reports/index.ts';
import { entryFrameBytes, entryFrameFrom } from './entry-frames.ts';
import {
  is,
  isBytes,
  isBoolean,
  isNumber,
  isString,
  isUnsignedInteger,
  arrayOf,
  mapOf,
  orAbsent,
  orNull,
  shape,
  tagged,
  type Fields,
} from './validate.ts';

const packr = new Packr({ useRecords: false });

/** Encodes a frame. A body is only copied once. */
export function frameBytes(frame: Frame): Buffer {
  return entryFrameBytes(frame) ?? packr.pack(frame);
}

/** Decodes a frame, whose body is a view of `bytes`. Null if they contain no frame. Never throws. */
export function frameFrom(bytes: Buffer): Frame | null {
  try {
    return entryFrameFrom(bytes) ?? readFrame(packr.unpack(bytes));
  } catch {
    return null;
  }
}

/** Returns the value as a frame; null if a field is missing or has the wrong type. Never throws. */
export function readFrame(value: unknown): Frame | null {
  // The cast is safe, because the table checks each field of the type.
  return isFrame(value) ? (value as Frame) : null;
}

const STATES: Readonly<Record<StateName, true>> = {
  STOPPED: true,
  WAITING: true,
  ACTIVE_SYNC: true,
  PASSIVE_SYNC: true,
  ACTIVE: true,
  PASSIVE: true,
  STANDALONE: true,
};

const isServer = is(...SERVERS);
const isState = is(...Object.keys(STATES));
const isStamp = shape<Stamp>({ epoch: isUnsignedInteger, seq: isUnsignedInteger });
const isEpochStart = shape<EpochStart>({
  epoch: isUnsignedInteger,
  claimId: isString,
  firstSeq: isUnsignedInteger,
});
const isSession = shape<ReplicationSession>({
  epoch: isUnsignedInteger,
  claimId: isString,
  number: isUnsignedInteger,
});
const isRecord = shape<ArbitrationRecord>({
  pairId: isString,
  lockId: isString,
  version: isUnsignedInteger,
  epoch: isUnsignedInteger,
  claimId: isString,
  holder: isServer,
  inSync: shape<Partial<Record<ServerName, StoreId>>>({
    primary: orAbsent(isString),
    secondary: orAbsent(isString),
  }),
  floor: mapOf(isStamp),
  forced: arrayOf(
    shape<ArbitrationRecord['forced'][number]>({
      by: isString,
      why: isString,
      at: isString,
      epoch: isUnsignedInteger,
    }),
  ),
});
const isStore = shape<StoreView>({
  storeId: isString,
  pairId: orNull(isString),
  isComplete: isBoolean,
  recordSeen: orNull(isRecord),
  stamp: isStamp,
  epochs: arrayOf(isEpochStart),
  clearedOf: orAbsent(isString),
  failedSeq: orAbsent(isUnsignedInteger),
});
const SHARE_VIEWS: {
  readonly [K in ShareView['kind']]: Fields<Omit<Extract<ShareView, { kind: K }>, 'kind'>>;
} = {
  record: { lockId: isString, version: isUnsignedInteger, record: isRecord, isSettled: isBoolean },
  none: {},
  damaged: {},
  unreachable: {},
};
const isShare = tagged('kind', SHARE_VIEWS);
const isReport = shape<StateReport>({
  previous: isState,
  present: isState,
  serving: orNull(isSession),
  stamp: isStamp,
  lockHeld: isBoolean,
  isStalled: orAbsent(isBoolean),
  why: isString,
});
const isUse = shape<StoreFormats>({ journal: isUnsignedInteger, store: isUnsignedInteger });
const isKnown = shape<Formats>({
  backchannel: isUnsignedInteger,
  journal: isUnsignedInteger,
  store: isUnsignedInteger,
});
const isSync = shape<SyncReport>({
  percent: isNumber,
  megabytesPerSecond: isNumber,
  entriesToGo: isNumber,
  bytesToGo: orAbsent(isNumber),
  incomingMegabytesPerSecond: orAbsent(isNumber),
  outlook: orAbsent(isString),
  secondsLeft: orAbsent(orNull(isNumber)),
});

const isHello = shape<Hello>({
  protocol: is(1),
  server: isServer,
  incarnation: isString,
  store: isStore,
  share: isShare,
  wasPassive: isBoolean,
  following: orNull(shape<NonNullable<Hello['following']>>({ epoch: isUnsignedInteger, claimId: isString })),
  report: isReport,
  release: shape<Release>({ program: isString, knows: isKnown, uses: isUse }),
  answers: orAbsent(arrayOf(isString)),
  yourAddress: orAbsent(shape<KnownAddress>({ host: isString, isAssumed: isBoolean })),
  isLetIn: orAbsent(isBoolean),
  badTailAfter: orAbsent(isUnsignedInteger),
});

/**
 * The fields of each frame except `type`. A frame that is added to the protocol and forgotten here does not
 * compile.
 */
const FRAMES: { readonly [T in Frame['type']]: Fields<Omit<Extract<Frame, { type: T }>, 'type'>> } = {
  hello: { hello: isHello },
  beat: {
    number: isUnsignedInteger,
    echo: isUnsignedInteger,
    lacks: orAbsent(arrayOf(shape<UnmetNeed>({ need: isString, why: isString, remedy: isString }))),
    has: orAbsent(arrayOf(isString)),
    uses: orAbsent(isUse),
    holdsUpgrade: orAbsent(isBoolean),
    time: orAbsent(shape<ClockReport>({ wall: isUnsignedInteger, pair: orNull(isUnsignedInteger) })),
    takesClients: orAbsent(isBoolean),
    clients: orAbsent(isUnsignedInteger),
    reads: orAbsent(isUnsignedInteger),
    writeMs: orAbsent(isUnsignedInteger),
    sync: orAbsent(isSync),
    diskBytes: orAbsent(isUnsignedInteger),
    capacity: orAbsent(shape<StateCapacity>({ bytes: isUnsignedInteger, heapBytes: isUnsignedInteger })),
  },
  state: { report: isReport },
  cannotClaim: { why: isString },
  switchoverWanted: { why: isString },
  handover: { report: isReport, yields: orAbsent(isBoolean) },
  session: { session: isSession, pairId: isString, record: isRecord },
  join: {
    session: isSession,
    store: isStore,
    firstSeq: isUnsignedInteger,
    appliedSeq: isUnsignedInteger,
    snapshot: orAbsent(shape({ id: isString, taken: isUnsignedInteger })),
    part: orAbsent(shape<BodyPosition>({ key: isString, offset: isUnsignedInteger })),
  },
  delta: { session: isSession, common: isUnsignedInteger, chain: isUnsignedInteger },
  fullWanted: { session: isSession, why: isString },
  full: {
    session: isSession,
    parted: orNull(isString),
    origin: shape<Extract<Frame, { type: 'full' }>['origin']>({
      last: isStamp,
      chain: isUnsignedInteger,
      epochs: arrayOf(isEpochStart),
    }),
    bytes: isUnsignedInteger,
    id: orAbsent(isString),
  },
  chunk: {
    session: isSession,
    number: isUnsignedInteger,
    body: isBytes,
    offset: orAbsent(isUnsignedInteger),
  },
  chunkTaken: { session: isSession, number: isUnsignedInteger },
  chunksEnd: { session: isSession },
  entries: {
    session: isSession,
    committed: isUnsignedInteger,
    body: isBytes,
    offset: orAbsent(isUnsignedInteger),
  },
  part: { session: isSession, key: isString, offset: isUnsignedInteger, body: isBytes },
  received: { session: isSession, bytes: isUnsignedInteger },
  committed: { session: isSession, committed: isUnsignedInteger },
  durable: { session: isSession, seq: isUnsignedInteger },
  proofWanted: { session: isSession },
  proof: { session: isSession, storeId: isString, isComplete: isBoolean, durable: isStamp, share: isShare },
  named: { session: isSession, record: isRecord },
};

const isFrame = tagged('type', FRAMES);
