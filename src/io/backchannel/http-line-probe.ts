/**
 * Implements both ends of the port `LineProbe`, on the port of the backchannel.
 *
 *     POST /questions/line           any bytes
 *     authorization: TLS
 *     lockstep-bytes: <size of the response>
 *
 * TLS with the pair's key authenticates both sides, so a probe needs no hello. Its handshake fits into small packets,
 * and it keeps a line from compressing the data.
 */
import { Agent, request as httpRequest, type IncomingMessage, type ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { PROBE_BYTES_MAX, type LineProbe, type RpcResult } from '../../ports/index.ts';

export const LINE_SUBJECT = 'line';
export const LINE_PATH = `/questions/${LINE_SUBJECT}`;
const SIZE_HEADER = 'lockstep-bytes';
/** On a line that drops large packets, the end of a connection does not arrive either. */
const IDLE_MS_MAX = 30_000;
const REFUSED = { kind: 'refused', why: 'the other server has refused the probe' } as const;

export function openLineProbe(connect: () => Duplex): LineProbe {
  const agent = Object.assign(new Agent({ keepAlive: true, maxSockets: 1 }), { createConnection: connect });
  return {
    exchange: ({ out, back }, timeoutMs) =>
      new Promise<RpcResult<null>>((settle) => {
        const silent = ({ message }: Error): void => settle({ kind: 'silent', why: message });
        const headers = { authorization: 'TLS', [SIZE_HEADER]: back };
        const outgoing = httpRequest({ agent, method: 'POST', path: LINE_PATH, headers }, (response) =>
          response
            .on('error', silent)
            .on('end', () =>
              settle(response.statusCode === 200 ? { kind: 'answered', value: null } : REFUSED),
            )
            .resume(),
        );
        const timer = setTimeout(
          () => outgoing.destroy(new Error(`no response within ${Math.round(timeoutMs)} ms`)),
          timeoutMs,
        );
        outgoing.on('error', silent).on('close', () => clearTimeout(timer));
        outgoing.setNoDelay();
        outgoing.end(Buffer.alloc(out));
      }),
    close: () => agent.destroy(),
  };
}

/** The caller has checked that the connection uses TLS. */
export function answerLineProbe(request: IncomingMessage, response: ServerResponse): void {
  const bytes = Number(request.headers[SIZE_HEADER]);
  if (!Number.isInteger(bytes) || bytes < 0 || bytes > PROBE_BYTES_MAX) {
    request.socket.destroy();
    return;
  }
  request.socket.setNoDelay().setTimeout(IDLE_MS_MAX);
  request.on('end', () => response.end(Buffer.alloc(bytes))).resume();
}
