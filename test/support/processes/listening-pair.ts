/** A protected pair with further listeners. */
import { LISTENER_KINDS, SERVERS, type ListenerKind, type ServerName } from '../../../src/base/index.ts';
import { freePorts } from '../free-ports.ts';
import { freshPair } from './traffic.ts';

/** `main`: the program of another release, for the servers `withMain`. */
export async function listeningPair(
  kinds: readonly ListenerKind[],
  sets: readonly string[] = [],
  main: string | null = null,
  withMain: readonly ServerName[] = SERVERS,
) {
  const pair = await freshPair(sets);
  if (main !== null) for (const name of withMain) pair.hosts[name] = { ...pair.hosts[name], main };
  const first = await freePorts(2 * kinds.length);
  const portsOf = (kind: ListenerKind): number[] =>
    SERVERS.map((_, n) => first + 2 * kinds.indexOf(kind) + n);
  for (const kind of kinds)
    for (const [n, name] of SERVERS.entries())
      pair.serverSettings[name].push(
        `listeners.${kind}.enabled=true`,
        `listeners.${kind}.port=${portsOf(kind)[n]}`,
      );
  const roles = await pair.startBoth();
  const urlsOf = (kind: ListenerKind): string[] =>
    portsOf(kind).map((port) => `${LISTENER_KINDS[kind].scheme}://127.0.0.1:${port}`);
  return { pair, ...roles, portsOf, urlsOf };
}
