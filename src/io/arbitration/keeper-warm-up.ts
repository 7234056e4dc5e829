/**
 * Warms up the keeper: runs its part of a takeover a few times on a scratch share in the store directory. Node
 * reads and compiles code when it first runs, and clients would wait for that during a real claim. Nothing waits
 * for the warm-up. If a keeper is killed and leaves files behind, the next one removes them.
 */
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { assert, type ServerName } from '../../base/index.ts';
import {
  claimId,
  epoch,
  lockId,
  noStamp,
  pairId,
  storeId,
  version,
  type RecordDraft,
} from '../../core/pair/index.ts';
import { platform } from '../platform/index.ts';
import type { KeeperResponse, KeeperCall, KeeperSettings } from './keeper-messages.ts';
import { LockKeeper } from './keeper.ts';

const ROUNDS = 4;

/** Never rejects, because the keeper works without a warm-up too. */
export async function warmUpKeeper(settings: KeeperSettings): Promise<void> {
  const directory = join(settings.storeDirectory, 'keeper.rehearsal');
  try {
    await platform.remove(directory, { recursive: true, force: true });
    await mkdir(directory, { mode: 0o700 });
    await perform({
      ...settings,
      storeDirectory: directory,
      lock: { kind: 'share', file: join(directory, 'lock.lck') },
    });
  } catch {
    // The code is then compiled when it is first needed.
  } finally {
    await platform.remove(directory, { recursive: true, force: true }).catch(() => undefined);
  }
}

async function perform(settings: KeeperSettings): Promise<void> {
  const scratch = new ScratchKeeper(settings);
  try {
    for (let round = 0; round < ROUNDS; round += 1) {
      await scratch.request({ type: 'read' });
      const lock = await scratch.request({ type: 'lock', patienceMs: 0 });
      assert(lock.kind === 'held', `the lock of a scratch share: ${lock.kind}`);
      const { hold, reading } = lock;
      const replaces = reading.kind === 'record' ? reading.record.version : version(0);
      const draft = draftOf(settings.server, round);
      await scratch.request({
        type: 'write',
        request: { hold, replaces, draft, above: version(0), repairs: false },
      });
      await scratch.request({ type: 'release' });
    }
  } finally {
    await scratch.leave();
  }
}

class ScratchKeeper {
  readonly #keeper: LockKeeper;
  readonly #waiting = new Map<number, (response: KeeperResponse) => void>();
  #lastRequestId = 0;

  constructor(settings: KeeperSettings) {
    this.#keeper = new LockKeeper({
      settings,
      emit: (message) => {
        if (message.type === 'answer') this.#waiting.get(message.id)?.(message.answer);
      },
      end: () => undefined,
      endServer: null,
    });
  }

  leave(): Promise<void> {
    return this.#keeper.leave();
  }

  request(call: KeeperCall): Promise<KeeperResponse> {
    this.#lastRequestId += 1;
    const id = this.#lastRequestId;
    return new Promise((settle) => {
      this.#waiting.set(id, settle);
      this.#keeper.onMessage({ type: 'call', id, call });
    });
  }
}

const draftOf = (server: ServerName, round: number): RecordDraft => ({
  pairId: pairId('rehearsal'),
  lockId: lockId('rehearsal'),
  epoch: epoch(round + 1),
  claimId: claimId('rehearsal'),
  holder: server,
  inSync: { [server]: storeId('rehearsal') },
  floor: { rehearsal: noStamp },
  forced: [],
});
