/**
 * The features that need a certain format of journal and store. Other code names a feature, never a number.
 * Source: PROTOCOL.md §2 Formats; docs/operate/upgrade.md.
 */
import { required } from './assert.ts';

export const FEATURE_FORMATS = {
  /** Users whose passwords were hashed by Mosquitto. */
  importedPasswords: 2,
  /** The queues of the profile and of forwards. */
  declaredQueues: 3,
  /** Queues that operators and clients create, change and purge. */
  managedQueues: 4,
  amqp: 4,
  /** `queueSettings`, and a record of which settings are a queue's own. */
  inheritedSettings: 5,
  backoff: 5,
  queuePause: 5,
  queueForwards: 5,
  /** Groups of users, and rules for a group or a family of queues. */
  groupRules: 5,
  /** They store nothing new, but a server that doesn't know this format doesn't have them. */
  directoryLogins: 5,
  /** The setting `parked` among those that a command has given to a queue. */
  parkedQueues: 6,
  /** A takeover marks only the messages that a consumer may have seen. */
  deliveryBounds: 6,
  /** Operators who may read or manage the messages of some queues. */
  queueGrants: 6,
  /** Prepared XA branches, and their outcomes. */
  xa: 7,
  /** Dead letters in a queue of any name, which may be shared. */
  namedDeadLetterQueues: 7,
  /** `timeToLive`, `prefetchMax` and `rejectedRetries` among the settings that a command has given to a queue. */
  deliverySettings: 7,
} as const;

export type Feature = keyof typeof FEATURE_FORMATS;

/** The releases by the highest format that they know, from format 1 on. */
const RELEASES = [
  ['0.1.0'],
  ['0.2.0'],
  ['0.3.0'],
  ['0.4.0'],
  ['0.5.0'],
  ['0.6.0', '0.7.0'],
  ['0.8.0'],
] as const;

/** Returns the first release that has the feature, and the last one that does not. */
export const releasesOf = (feature: Feature): Readonly<{ first: string; previous: string }> => ({
  first: required(RELEASES[FEATURE_FORMATS[feature] - 1]?.[0], 'the release of a format'),
  previous: required(RELEASES[FEATURE_FORMATS[feature] - 2]?.at(-1), 'the release before a format'),
});

/** Returns true if a pair that has `feature` also has `other`. */
export const includesFeature = (feature: Feature, other: Feature): boolean =>
  FEATURE_FORMATS[other] <= FEATURE_FORMATS[feature];

/** Returns the feature that includes all the others. */
export const newestFeature = (first: Feature, others: readonly Feature[]): Feature =>
  others.reduce((newest, other) => (includesFeature(newest, other) ? newest : other), first);

export const LATEST_FEATURE = newestFeature('importedPasswords', Object.keys(FEATURE_FORMATS) as Feature[]); // Its own keys.
