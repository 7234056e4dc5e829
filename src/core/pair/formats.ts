/**
 * The formats on which two servers must agree. Each has one number, which rises when something is added that
 * an older server would not understand. A server announces the numbers that it *knows*. A store announces the
 * numbers that it *uses*, before anything of that format is written to it. The pair uses only what both
 * servers know. A server that doesn't know what a store already uses gets no session with it.
 *
 *     backchannel  the frames
 *     journal      segment files, entries, and the operations in them
 *     store        the store's directory, and the keys and values of the state
 *
 * The record, its blocks and the mark have no number here, because their form never changes. Source:
 * PROTOCOL.md §1, §2 Formats; docs/operate/upgrade.md.
 */

import { FEATURE_FORMATS, LATEST_FEATURE, type ServerName, type Feature } from '../../base/index.ts';

/** The formats of a store's contents, and of the journal entries sent from one server to the other. */
export type StoreFormats = Readonly<{ journal: number; store: number }>;
export type Formats = StoreFormats & Readonly<{ backchannel: number }>;

/** The formats of the first release, which announces none. */
export const FIRST_FORMATS: Formats = { backchannel: 1, journal: 1, store: 1 };

/**
 * The formats to which frames and operations belong, by type. Types that are not listed belong to the first
 * format.
 */
export type FormatTable = Readonly<{
  knows: Formats;
  frames: Readonly<Partial<Record<string, number>>>;
  operations: Readonly<Partial<Record<string, number>>>;
}>;

const operationsOf = (feature: Feature, ...types: string[]): Record<string, number> =>
  Object.fromEntries(types.map((type) => [type, FEATURE_FORMATS[feature]]));

/**
 * The formats that this program knows. CONTRIBUTING.md explains how to extend them. Format 2 of the backchannel sends
 * large bodies in parts.
 */
export const FORMATS: FormatTable = {
  knows: { backchannel: 2, journal: FEATURE_FORMATS[LATEST_FEATURE], store: FEATURE_FORMATS[LATEST_FEATURE] },
  frames: { part: 2, received: 2 },
  operations: {
    ...operationsOf('importedPasswords', 'adopt'),
    ...operationsOf('declaredQueues', 'declareQueue', 'endQueue', 'send', 'fail'),
    ...operationsOf('managedQueues', 'defineQueue', 'purgeQueue', 'requeue', 'endIdleQueue', 'markUnused'),
    // `header` is not an operation, but the header that a message in any operation may have.
    ...operationsOf('amqp', 'submit', 'transact', 'header'),
    ...operationsOf('queuePause', 'pauseQueue'),
    ...operationsOf('inheritedSettings', 'configureQueue'),
    ...operationsOf('deliveryBounds', 'boundDeliveries'),
    ...operationsOf('xa', 'xaJoin', 'xaPrepare', 'xaResolve', 'xaForget'),
  },
};

export const formatsOf = (feature: Feature): StoreFormats => ({
  journal: FEATURE_FORMATS[feature],
  store: FEATURE_FORMATS[feature],
});

/** `formats`: those that a server knows, or that a store uses. */
export const hasFeature = (formats: StoreFormats, feature: Feature): boolean =>
  covers(formats, formatsOf(feature));

/** What a server says about its program and its store in its hello. */
export type Release = Readonly<{ program: string; knows: Formats; uses: StoreFormats }>;

/** Assumed for a server that announces no release. */
const FIRST_RELEASE: Release = {
  program: '0.1.0',
  knows: FIRST_FORMATS,
  uses: { journal: FIRST_FORMATS.journal, store: FIRST_FORMATS.store },
};

type ReleaseSource = Readonly<{ server: ServerName; release?: Release }>;
export const releaseOf = ({ release }: Pick<ReleaseSource, 'release'>): Release => release ?? FIRST_RELEASE;

/** Returns true if a server with these `knows` can read everything in `uses`. */
export const covers = (knows: StoreFormats, uses: StoreFormats): boolean =>
  uses.journal <= knows.journal && uses.store <= knows.store;

/** Returns true if a server of this release can read frames of this type. */
export const knowsFrame = (
  { knows }: Pick<Release, 'knows'>,
  type: string,
  { frames }: FormatTable,
): boolean => (frames[type] ?? FIRST_FORMATS.backchannel) <= knows.backchannel;

/** The formats used by a store that takes over the contents of another. */
export const higherOf = (a: StoreFormats, b: StoreFormats): StoreFormats => ({
  journal: Math.max(a.journal, b.journal),
  store: Math.max(a.store, b.store),
});

/**
 * Returns null if the two servers may have a session, because each knows what the other's store uses. Otherwise
 * returns the reason and the remedy, in the same words in both logs.
 */
export function whyIncompatible(one: ReleaseSource, other: ReleaseSource): string | null {
  const unknownTo = (reader: ReleaseSource, holder: ReleaseSource): string | null => {
    const [its, held] = [releaseOf(reader), releaseOf(holder)];
    return covers(its.knows, held.uses)
      ? null
      : `the ${reader.server} runs release ${its.program}, which can't read the ${holder.server}'s store; upgrade the ${reader.server} to release ${held.program}`;
  };
  return unknownTo(one, other) ?? unknownTo(other, one);
}
