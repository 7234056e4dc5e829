/**
 * Opens a TCP connection to whichever address of a name answers first. Node's own selection gives up each address
 * when it tries the next, which is too early on a slow line. Source: RFC 8305 §4, §5.
 */
import type { LookupAddress } from 'node:dns';
import { connect, isIP, type Socket } from 'node:net';
import { errorCode } from '../../../base/index.ts';
import { lookup } from '../../../io/side-process/index.ts';
import { platform } from '../../../io/platform/index.ts';
import { withRequestTimeout } from './timeouts.ts';

/** The head start of each address. */
const ATTEMPT_DELAY_MS = 250;

/** The signal ends the attempts. It has no effect on the socket that was returned. */
export async function connectTcpTo(
  host: string,
  port: number,
  signal: AbortSignal,
  lookupMs: number,
): Promise<Socket> {
  const lookUp = () =>
    withRequestTimeout(lookupMs, lookup(host, { hints: platform.lookupHints }), () => 'LOOKUP_TIMEOUT');
  const addresses = isIP(host) === 0 ? alternating(await lookUp()) : [host];
  signal.throwIfAborted();
  return firstConnected(
    addresses.map((address) => () => connect({ host: address, port, noDelay: true })),
    signal,
  );
}

function alternating(found: readonly LookupAddress[]): string[] {
  const first = found.filter(({ family }) => family === found[0]?.family);
  const other = found.filter((one) => !first.includes(one));
  return found.flatMap((_, n) => [first[n], other[n]]).flatMap((one) => one?.address ?? []);
}

export function firstConnected(attempts: readonly (() => Socket)[], signal: AbortSignal): Promise<Socket> {
  return new Promise((settle, reject) => {
    const waiting = [...attempts];
    const running = new Set<Socket>();
    const errors: Error[] = [];
    let timer: NodeJS.Timeout | undefined;
    const end = (): void => {
      clearTimeout(timer);
      signal.removeEventListener('abort', fail);
      for (const socket of running) socket.destroy();
      running.clear();
    };
    const fail = (): void => {
      end();
      // A refusal says more than a family without a route.
      const refusal = errors.find((error) => errorCode(error) === 'ECONNREFUSED');
      reject(refusal ?? errors[0] ?? new Error('no address has answered'));
    };
    const next = (): void => {
      clearTimeout(timer);
      const socket = waiting.shift()?.();
      if (socket === undefined) return running.size === 0 ? fail() : undefined;
      running.add(socket);
      timer = setTimeout(next, ATTEMPT_DELAY_MS);
      // This listener stays, because a destroyed socket can still emit errors.
      socket.on('error', (error) => {
        if (!running.delete(socket)) return;
        errors.push(error);
        next();
      });
      socket.once('connect', () => {
        running.delete(socket);
        end();
        settle(socket);
      });
    };
    signal.addEventListener('abort', fail);
    next();
  });
}
