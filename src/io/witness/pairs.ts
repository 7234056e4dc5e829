/**
 * Adds, removes and lists the pairs in the directory of a witness. These work whether or not the witness is
 * running. A running witness has applied a change by the time the call fulfils. They reject with a `WitnessError`.
 */
import { randomUUID } from 'node:crypto';
import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { nullIfMissing } from '../../base/index.ts';
import { nothingStored, initialWitnessState } from '../../core/witness/index.ts';
import {
  jsonIn,
  readSummary,
  WitnessError,
  witnessErrors,
  type PairSummary,
  isWitnessKey,
  type WitnessKeys,
} from '../witness-client/index.ts';
import { removeUnlessInUse, fsyncDirectory, platform } from '../platform/index.ts';
import {
  chownToOwner,
  inDirectory,
  pairDirectory,
  pairDirectories,
  PAIRS_MAX,
  pairsDirectory,
  prepareDirectory,
  readPairEntry,
  writePairEntry,
  type PairEntry,
  keysDigest,
} from './directory.ts';
import { summaryOf } from './hosted-pair.ts';
import { connectToLocalWitness } from './directory-lock.ts';
import { PairCopies } from './pair-copies.ts';

const NAME_BYTES_MAX = 256;
const RESPONSE_TIMEOUT_MS = 5_000;

/**
 * `known`: the witness already has this pair with this key. `rekeyed`: the key is new, and the record stays.
 * Another key is refused without `replacesKey`, because it may belong to another pair of the same name.
 * `isRepeated`: the keys are added at each start, so they must not undo a change that the pair has made since.
 */
export function addHostedPair(
  directory: string,
  { name, key, otherKey }: Readonly<{ name: string }> & WitnessKeys,
  { replacesKey = false, isRepeated = false }: Readonly<{ replacesKey?: boolean; isRepeated?: boolean }> = {},
): Promise<'added' | 'known' | 'rekeyed'> {
  return inDirectory(directory, async () => {
    checkForm(name, key);
    await prepareDirectory(directory);
    const home = pairDirectory(directory, name);
    const [homes, before] = [await pairDirectories(directory), await readPairEntry(home)];
    if (isRepeated && before?.given === keysDigest({ key, otherKey })) return 'known';
    if (before !== null && before.key !== key && !replacesKey)
      throw new WitnessError(
        'LS_WITNESS_PAIR_TAKEN',
        witnessErrors.LS_WITNESS_PAIR_TAKEN(name.replaceAll(/\p{C}/gu, ' ')),
      );
    const entry =
      before !== null && !replacesKey
        ? before
        : { name, key, otherKey, added: before?.added ?? randomUUID() };
    if (homes.includes(home)) await writePairEntry(directory, home, entry);
    else if (homes.length < PAIRS_MAX) await create(directory, entry);
    else throw new WitnessError('LS_WITNESS_PAIRS', witnessErrors.LS_WITNESS_PAIRS(PAIRS_MAX));
    await runningPairs(directory);
    return before === null ? 'added' : before.key === key ? 'known' : 'rekeyed';
  });
}

/** Removes the pair with its record. Returns false if the witness does not have it. */
export function removeHostedPair(directory: string, name: string): Promise<boolean> {
  return inDirectory(directory, async () => {
    const removed = join(pairsDirectory(directory), `.removed-${randomUUID()}`);
    if ((await platform.rename(pairDirectory(directory, name), removed).catch(nullIfMissing)) === null)
      return false;
    await fsyncDirectory(pairsDirectory(directory));
    await runningPairs(directory);
    await removeUnlessInUse(removed);
    return true;
  });
}

/** `isRunning`: false if no witness responds. The pairs are then as on disk, where no server has the lock. */
export type PairList = Readonly<{ isRunning: boolean; pairs: readonly PairSummary[] }>;

export function listHostedPairs(directory: string): Promise<PairList> {
  return inDirectory(directory, async () => {
    const running = await runningPairs(directory);
    const pairs = running ?? (await storedPairs(directory));
    return { isRunning: running !== null, pairs: pairs.sort((a, b) => a.name.localeCompare(b.name)) };
  });
}

function checkForm(name: string, key: string): void {
  const refuse = (what: string): never => {
    throw new WitnessError('LS_WITNESS_PAIR_FORM', witnessErrors.LS_WITNESS_PAIR_FORM(what));
  };
  if (name === '' || Buffer.byteLength(name) > NAME_BYTES_MAX)
    refuse(`its name must have 1 to ${NAME_BYTES_MAX} bytes`);
  if (!isWitnessKey(key)) refuse('its key must have 64 hexadecimal digits');
}

/** Adds the pair atomically. The disk space for its copies is allocated now. */
async function create(directory: string, entry: PairEntry): Promise<void> {
  const fresh = await mkdtemp(join(pairsDirectory(directory), '.added-'));
  try {
    const copies = new PairCopies(fresh);
    await copies.store(nothingStored, null);
    await writePairEntry(directory, fresh, entry);
    await chownToOwner(directory, [...copies.files, fresh]);
    await platform.rename(fresh, pairDirectory(directory, entry.name));
    for (const above of [pairsDirectory(directory), directory]) await fsyncDirectory(above);
  } finally {
    await platform.remove(fresh, { recursive: true, force: true });
  }
}

/** Makes a running witness read its directory again, and returns its pairs. Null if none responds. */
async function runningPairs(directory: string): Promise<PairSummary[] | null> {
  const socket = await connectToLocalWitness(directory);
  if (socket === null) return null;
  socket.setTimeout(RESPONSE_TIMEOUT_MS, () => socket.destroy());
  const list = jsonIn(await text(socket).catch(() => ''));
  return Array.isArray(list) ? list.flatMap((one) => readSummary(one) ?? []) : null;
}

async function storedPairs(directory: string): Promise<PairSummary[]> {
  const pairs: PairSummary[] = [];
  for (const home of await pairDirectories(directory)) {
    const entry = await readPairEntry(home).catch(() => null);
    if (entry === null) continue;
    const { copy, isSettled } = await new PairCopies(home).load();
    pairs.push(summaryOf(entry.name, initialWitnessState(copy.stored, isSettled), copy.askedAt));
  }
  return pairs;
}
