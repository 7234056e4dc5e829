/** The warden's process: its pipe to the server, its signals and its end. */
import { detectIsolation } from './process-isolation.ts';
import type { FromWarden, ToWarden } from './messages.ts';
import { Warden } from './warden.ts';

const HEARTBEAT_MS = 250;
/** Maximum number of unread messages. Above it, lines from programs are dropped, because the server is not reading. */
const UNREAD_MAX = 1_000;

let unread = 0;
const emit = (message: FromWarden): void => {
  if (!process.connected || (message.type === 'said' && unread > UNREAD_MAX)) return;
  unread += 1;
  process.send?.(message, undefined, undefined, () => (unread -= 1));
};

// Ctrl-C in a terminal signals every process in the group. The warden ignores it, because the server decides
// when services end.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => undefined);

let warden: Promise<Warden> | null = null;

// The pipe closes when the server ends, however it ends.
process.on('disconnect', () => {
  void (async () => {
    await (await warden)?.shutDown();
    process.exit(0);
  })();
});

process.on('message', (value: unknown) => {
  const message = value as ToWarden; // Sent by the server that started this process.
  if (message.type === 'open') warden ??= openWarden(message);
  else void warden?.then((one) => one.onMessage(message));
});

async function openWarden({
  directory,
  undoable,
  addresses,
}: Extract<ToWarden, { type: 'open' }>): Promise<Warden> {
  process.title = `lockstep-warden ${directory}`;
  const isolation = await detectIsolation();
  const made = new Warden({ directory, addresses, isolation, emit });
  await made.cleanUp(undoable);
  emit({ type: 'ready', weakness: isolation.kind === 'group' ? isolation.why : null });
  setInterval(() => emit({ type: 'beat' }), HEARTBEAT_MS);
  return made;
}
