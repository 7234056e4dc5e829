/**
 * Prints the record, the blocks or the stores, with one line for each. Identifiers get names in the order in
 * which they first appear.
 */
import { SERVERS, type ServerName } from '../../../src/base/index.ts';
import {
  COPY_BYTES,
  decodeBlock,
  isNewer,
  stampText,
  type ArbitrationRecord,
} from '../../../src/core/pair/index.ts';
import { line } from './logs.ts';
import type { Scene } from './scene.ts';

/** For example `v7 epoch 4 holder primary in sync primary+secondary`, or what is there instead. */
export function recordText(scene: Scene): string {
  const reading = scene.pair.lockBackend.reading();
  if (reading.kind === 'none') return 'none';
  if (reading.kind === 'damaged') return `the block of ${reading.blocks.join(' and ')} is damaged`;
  return recordLine(scene, reading.record);
}

function recordLine(scene: Scene, { version, epoch, holder, inSync, forced }: ArbitrationRecord): string {
  const named = SERVERS.flatMap((name) => {
    const store = inSync[name];
    if (store === undefined) return [];
    return [store === scene.machine(name).disk.current ? name : `${name} (a store that is not there)`];
  });
  const by = forced.map(({ by: who, why }) => ` forced by ${who}: ${why}`);
  return `v${version} epoch ${epoch} holder ${holder} in sync ${named.join('+')}${by.join('')}`;
}

/** The record with the other data that a claim depends on: floors and mark. */
export function recordInFull(scene: Scene): string[] {
  const reading = scene.pair.lockBackend.reading();
  const mark = reading.mark === null ? 'none' : `${reading.mark.holder} ${stampText(reading.mark.stamp)}`;
  if (reading.kind !== 'record') return [line('record', recordText(scene)), line('', `mark ${mark}`)];
  const { floor } = reading.record;
  const floors = SERVERS.flatMap((name) => {
    const stamp = floor[reading.record.inSync[name] ?? ''];
    return stamp === undefined ? [] : [`${name} ${stampText(stamp)}`];
  });
  return [line('record', recordText(scene)), line('', `floor ${floors.join(', ')}; mark ${mark}`)];
}

/** The lock files, and who has each of them. */
export function locksText({ pair: { share } }: Scene): string[] {
  const reliefs = [...share.reliefs].map(([epoch, file]) => [`lock.lck.after-${epoch}`, file] as const);
  return [['lock.lck', share.lockFile] as const, ...reliefs].map(([name, { holders, leases }]) => {
    const all = [...holders, ...[...leases].map(({ server }) => `the dead ${server}`)];
    return line('lock', `${name}: ${all.length === 0 ? 'free' : all.join(', ')}`);
  });
}

/** The bytes of both blocks: the announced version, and the record's version in each of the two copies. */
export const blocksText = (scene: Scene): string[] =>
  SERVERS.map((name) => {
    const file = scene.pair.share.blocks[name];
    if (file === null) return line('block', `${name}: empty`);
    const copies = ([1, 2] as const).map((copy) => {
      const { announced, version } = copyIn(file.bytes, copy);
      return announced === null
        ? `copy ${copy} bad`
        : `copy ${copy} announces ${announced}, carries v${version}`;
    });
    return line('block', `${name}: ${copies.join('; ')}`);
  });

/** One copy, read alone. `announced`: null if the copy is invalid. */
export function copyIn(bytes: Buffer, copy: 1 | 2): { announced: number | null; version: number } {
  const half = bytes.subarray((copy - 1) * COPY_BYTES, copy * COPY_BYTES);
  const reading = decodeBlock(Buffer.concat([half, half]));
  if (reading.kind !== 'good') return { announced: null, version: 0 };
  return { announced: reading.announced, version: reading.record?.version ?? 0 };
}

/** A server's disk: the end of its journal, the newest record it has seen, its epochs, and other stores. */
export const storesText = (scene: Scene): string[] =>
  SERVERS.map((name) => line(name, storeText(scene, name)));

function storeText(scene: Scene, name: ServerName): string {
  const { disk } = scene.machine(name);
  if (disk.current === null) return 'no store';
  const { identity, journal, state } = disk.contentOf(disk.current);
  const { last, epochs } = journal.positionAt(journal.lastSeq);
  const table = epochs.map(({ epoch, firstSeq }) => `${epoch} from ${firstSeq}`).join(', ');
  const seen = identity.recordSeen === null ? 'no record' : `record v${identity.recordSeen.version}`;
  return [
    `journal ${journal.start.last.seq + 1}-${last.seq} of epoch ${last.epoch}, state at ${state.appliedSeq}`,
    `epochs ${table === '' ? 'none' : table}`,
    `has seen ${seen}`,
    ...(identity.isComplete ? [] : ['not complete']),
    ...(disk.cutTails.length === 0 ? [] : [`cut tails: ${disk.cutTails.map(({ file }) => file).join(', ')}`]),
    ...disk.setAside.map(({ why }) => `a store kept aside: ${why}`),
  ].join('; ');
}

/**
 * Checks that the last entry of one store is also in the other, and that both states are equal. Otherwise
 * returns the difference.
 */
export function storesEqual(scene: Scene): string {
  const [one, other] = [scene.pair.primary.server, scene.pair.secondary.server];
  if (one === null || other === null) return 'not compared: a server does not run';
  const [a, b] = [one.replication.replica, other.replication.replica];
  const [mine, theirs] = [a.view().stamp, b.view().stamp];
  if (isNewer(mine, theirs) || isNewer(theirs, mine))
    return `differ: the primary is at ${stampText(mine)}, the secondary at ${stampText(theirs)}`;
  if (a.appliedSeq !== b.appliedSeq)
    return `differ: the primary has applied ${a.appliedSeq}, the secondary ${b.appliedSeq}`;
  return one.broker.digest() === other.broker.digest()
    ? `equal, both at ${stampText(mine)}`
    : 'differ in their states';
}

/** Returns the servers whose current store has the message, in the journal or in the state. */
export function holdersOf(scene: Scene, id: string): ServerName[] {
  const wanted = Buffer.from(`${id}|`);
  return SERVERS.filter((name) => {
    const { disk } = scene.machine(name);
    if (disk.current === null) return false;
    const { journal, state } = disk.contentOf(disk.current);
    return (
      journal.entries.some(({ bytes }) => bytes.includes(wanted)) ||
      state.pairs().some(({ value }) => value.includes(wanted))
    );
  });
}
