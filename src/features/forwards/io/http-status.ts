/** What the status of a response means for a forward. Source: RFC 9110 §5.6.7 (dates), §10.2.3 (Retry-After), §15. */
import type { ForwardFailure } from '../core/index.ts';
import { isHttpSuccess, type HttpResponse } from './http-client.ts';
import { throttledFailure, setupFailure, forwardFailure } from './failures.ts';

/** The service, for display. `redact`: see `Login`. */
export type HttpService = Readonly<{ name: string; redact: (text: string) => string }>;

/** Longest pause that a service can ask for. */
const PAUSE_MAX_MS = 3_600_000;
const [MULTI_STATUS, TOO_MANY_REQUESTS] = [207, 429];
const TEXT_MAX = 4_096;

const KINDS: Readonly<Record<number, ForwardFailure['kind']>> = {
  ...{ 400: 'message', 413: 'message', 415: 'message', 422: 'message' },
  ...{ 408: 'timeout', 504: 'timeout' },
  // 409: an earlier attempt is still being processed.
  ...{ 409: 'unavailable', 425: 'unavailable', 503: 'unavailable' },
};

/** Returns null if the status confirms the request. */
export function httpStatusFailure(
  { status, headers, body }: HttpResponse,
  { name, redact }: HttpService,
): ForwardFailure | null {
  if (isHttpSuccess(status) && status !== MULTI_STATUS) return null;
  const bodyText = redact(body.toString('utf8', 0, TEXT_MAX)).trim();
  const why = `${name} responded with ${status}${bodyText === '' ? '' : `: ${bodyText}`}`;
  if (status === TOO_MANY_REQUESTS || retryAfterMs(headers['retry-after'], Date.now()) !== null)
    return throttledFailure(why);
  if (status === MULTI_STATUS)
    return forwardFailure('unclear', why, 'Let the service respond with 200 if it has stored all messages');
  const kind = KINDS[status] ?? (status >= 500 ? 'unclear' : null);
  if (kind !== null) return forwardFailure(kind, why);
  const { location } = headers;
  if (status >= 300 && status < 400 && location !== undefined) {
    // The path and the query of the new address may be as secret as those of the old one.
    const { protocol, host } = URL.canParse(location) ? new URL(location) : { protocol: '', host: '' };
    const where = host === '' ? 'another path' : `an address at ${redact(`${protocol}//${host}`)}`;
    return setupFailure(`${name} redirects to ${where}`, 'Enter the new address in `to`');
  }
  const isLogin = status === 401 || status === 403;
  return setupFailure(
    why,
    isLogin ? 'Correct `user` and `passwordFile`, or `http.headersFile`' : 'Correct the address in `to`',
  );
}

/** Returns the pause that Retry-After asks for; null if it is missing or invalid. `now`: ms since 1970. */
export function retryAfterMs(header: string | undefined, now: number): number | null {
  if (header === undefined) return null;
  // The form of asctime names no zone, and would be read as local time.
  const date = /:\d\d \d{4}$/.test(header) ? `${header} GMT` : header;
  const ms = /^\d+(\.\d+)?$/.test(header)
    ? Number(header) * 1000
    : (/\d:\d\d/.test(date) ? Date.parse(date) : NaN) - now;
  return Number.isNaN(ms) ? null : Math.min(Math.max(ms, 0), PAUSE_MAX_MS);
}
