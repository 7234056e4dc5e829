/**
 * The keeper's process: its pipe to the broker, its signals and its end. The end of the process frees the
 * lock, so it always ends by SIGKILL: `process.exit` would wait for threads that are stuck on a hanging
 * share.
 * Source: PROTOCOL.md §2 Keeper.
 */
import { ignoreStopSignals } from '../platform/index.ts';
import { frozenServerKiller } from './frozen-server.ts';
import { LockKeeper } from './keeper.ts';
import { warmUpKeeper } from './keeper-warm-up.ts';
import { lockText, readToKeeper, type FromKeeper, type KeeperSettings } from './keeper-messages.ts';

/**
 * How long the last message may take to go out. A frozen broker does not read its pipe, and that must not delay
 * the release of the lock.
 */
const FLUSH_TIMEOUT_MS = 20;

const endNow = (): void => {
  process.kill(process.pid, 'SIGKILL');
};

let lastSend = Promise.resolve();
const emit = (message: FromKeeper): void => {
  if (!process.connected) return;
  lastSend = new Promise((resolve) => process.send?.(message, undefined, undefined, () => resolve()));
};
const end = (): void => {
  void lastSend.then(endNow);
  setTimeout(endNow, FLUSH_TIMEOUT_MS);
};

ignoreStopSignals();

const endServer = frozenServerKiller();
let keeper: LockKeeper | null = null;
/** Settings for a warm-up that has not started yet. */
let warmUp: KeeperSettings | null = null;

// The pipe closes when the broker ends, however it ends.
process.on('disconnect', () => {
  try {
    keeper?.abandon();
  } finally {
    endNow();
  }
});
if (!process.connected) endNow();

process.on('message', (value: unknown) => {
  const message = readToKeeper(value);
  if (message === null) return;
  if (message.type === 'open') {
    process.title = `lockstep-keeper ${message.settings.server} ${lockText(message.settings.lock)}`;
    keeper ??= new LockKeeper({ settings: message.settings, emit, end, endServer });
    if (message.settings.rehearses) warmUp ??= message.settings;
  }
  keeper?.onMessage(message);
  // The warm-up waits for a heartbeat, so that the broker's first calls go first.
  if (message.type !== 'beat' || warmUp === null) return;
  void warmUpKeeper(warmUp);
  warmUp = null;
});
