/**
 * The release of a simulated server. The simulation does not run the last release's code. It runs today's with that
 * release's formats, and filters what reaches or leaves the server: unknown fields are ignored, and an unknown operation
 * ends the process. test/system/upgrade.test.ts has the real release. Source: PROTOCOL.md §2 Formats.
 */
import { LAST_RELEASE } from '../../../base/index.ts';
import { decodeOps } from '../../../core/broker/index.ts';
import { FORMATS, LAST_RELEASE_FORMATS, type Formats, type Frame } from '../../../core/pair/index.ts';
import { readEntries } from '../../../core/replication/index.ts';
import type { Channel } from '../../../ports/index.ts';
import type { SimHost } from './host.ts';

export type SimRelease = Readonly<{
  program: string;
  formats: Formats;
  channel: (inner: Channel, host: SimHost) => Channel;
}>;

export const CURRENT_RELEASE: SimRelease = {
  program: 'simulated',
  formats: FORMATS,
  channel: (inner) => inner,
};

/** Listed here, so that an operation that is missing from `NEW_OPERATIONS` ends the process too. */
const OPERATIONS: readonly string[] = [
  ...['publish', 'openSession', 'subscribe', 'unsubscribe', 'settle', 'fireWill', 'dropWill', 'barrier'],
  ...['receive', 'release', 'assign', 'complete', 'closeSession', 'claimed', 'endSession', 'drop'],
  ...['dropRetained', 'reserve', 'hand', 'settleShared', 'bring', 'recall', 'endShared', 'access', 'adopt'],
  ...['declareQueue', 'endQueue', 'send', 'fail', 'defineQueue', 'purgeQueue', 'requeue', 'endIdleQueue'],
  ...['markUnused', 'submit', 'transact', 'pauseQueue', 'configureQueue', 'boundDeliveries'],
  ...['xaJoin', 'xaPrepare', 'xaResolve', 'xaForget'],
];

export const PREVIOUS_RELEASE: SimRelease = {
  program: LAST_RELEASE,
  formats: { ...FORMATS, ...LAST_RELEASE_FORMATS },
  channel: (inner, host) => ({
    open: (events) =>
      inner.open({
        ...events,
        frame: (frame) =>
          frame.type === 'entries' && !isKnown(frame.body)
            ? host.crash()
            : events.frame(withKnownFields(frame)),
      }),
    send: (frame) => inner.send(withKnownFields(frame)),
    backlog: () => inner.backlog(),
    drop: (why) => inner.drop(why),
    close: () => inner.close(),
  }),
};

function withKnownFields(frame: Frame): Frame {
  if (frame.type !== 'beat') return frame;
  const { holdsUpgrade: _, ...known } = frame;
  return known;
}

const isKnown = (body: Uint8Array): boolean =>
  (readEntries(Buffer.from(body)) ?? []).every(
    (entry) =>
      entry.kind !== 'batch' || [...decodeOps(entry.body)].every(({ type }) => OPERATIONS.includes(type)),
  );
