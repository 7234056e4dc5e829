/**
 * Labels for the location of the lock, the third machine. The rules, the wire format and JSON always call it the
 * share. Messages for operators say share or witness, depending on what their pair uses. Source: PROTOCOL.md §1.
 */

/** `path`: the lock file, or the address of the witness. `kind`: a share if absent. */
export type LockLocation = Readonly<{ kind?: 'share' | 'witness'; path: string }>;

export type LockLabels = Readonly<{
  /** Follows "the". */
  name: string;
  /** Where the record is. */
  where: string;
  /** The name of `path`. */
  pathName: string;
  /** What to check if the lock is lost. Follows "Check". */
  toCheck: string;
  /** Remedies if it does not answer, has lost the record, or has that of another pair. */
  ifSilent: string;
  ifEmpty: string;
  ifForeign: string;
}>;

const SHARE: LockLabels = {
  name: 'share',
  where: 'on the share',
  pathName: 'lock file',
  toCheck: 'the share and its file server',
  ifSilent: 'check that the share is mounted and that this server may write there',
  ifEmpty: 'check that the same share is mounted on both servers',
  ifForeign:
    'check the mount and store.path, and give each pair its own lock.file. Only if the other pair does not use this one, delete the lock file and the files whose names begin like it',
};

export function lockLabels(location?: LockLocation): LockLabels {
  if (location?.kind !== 'witness') return SHARE;
  const host = location.path.replace(/:\d+$/, '');
  return {
    name: 'witness',
    where: 'at the witness',
    pathName: 'lock at',
    toCheck: `the witness on ${host} and the network to it`,
    ifSilent: `start lockstep-witness on ${host}, or fix the network to it`,
    ifEmpty: `check that ${host} is the witness of both servers`,
    ifForeign: `check store.path, give each pair its own pair.name, and run lockstep witness add for it on ${host}. Only if the other pair no longer exists, run lockstep witness remove for it first`,
  };
}

/** Each phrase about the share that a rule uses, with its equivalent for a witness. A test finds missing ones. */
const WITNESS_PHRASES: readonly (readonly [RegExp, string])[] = [
  [
    /its lock file has no record, so it uses a different share/g,
    'it uses a different witness, which has no record',
  ],
  [/it uses a different share \(the lock file differs\)/g, 'it uses a different witness'],
  [/a block on its share/g, 'the record at its witness'],
  [/(?:a block|the block of [a-z ]+?) on the share/g, 'the record at the witness'],
  [/this lock file is not/g, 'this witness is not'],
  [/the mark in the lock file/g, 'the mark at the witness'],
  [/the share belongs to/g, "the witness's record belongs to"],
  [/\bon the share\b/g, 'at the witness'],
  [/\bthe share\b/g, 'the witness'],
];

/** Adapts a reason from a rule to this pair's kind of lock. */
export const withLockLabels = (location: LockLocation | undefined, why: string): string =>
  location?.kind === 'witness'
    ? WITNESS_PHRASES.reduce((text, [phrase, own]) => text.replaceAll(phrase, own), why)
    : why;
