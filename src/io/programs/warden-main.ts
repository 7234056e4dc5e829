/** The warden's process: its pipe to the server, its signals and its end. */
import { foundEnclosure } from './enclosure.ts';
import type { FromWarden, ToWarden } from './messages.ts';
import { Warden } from './warden.ts';

const BEAT_MS = 250;
/** Maximum number of unread messages. Above it, lines from programs are dropped, because the server is not reading. */
const UNREAD_MAX = 1_000;

let unread = 0;
const tell = (message: FromWarden): void => {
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
    await (await warden)?.abandon();
    process.exit(0);
  })();
});

process.on('message', (value: unknown) => {
  const message = value as ToWarden; // Sent by the server that started this process.
  if (message.type === 'open') warden ??= opened(message);
  else void warden?.then((one) => one.heard(message));
});

async function opened({
  directory,
  undoable,
  addresses,
}: Extract<ToWarden, { type: 'open' }>): Promise<Warden> {
  process.title = `lockstep-warden ${directory}`;
  const enclosure = await foundEnclosure();
  const made = new Warden({ directory, addresses, enclosure, tell });
  await made.tidyUp(undoable);
  tell({ type: 'ready', weakness: enclosure.kind === 'group' ? enclosure.why : null });
  setInterval(() => tell({ type: 'beat' }), BEAT_MS);
  return made;
}
