/** What the status of a response means for a forward. Source: RFC 9110 §5.6.7 (dates), §10.2.3 (Retry-After), §15. */
import type { Trouble } from '../../core/forwards/index.ts';
import { isSuccess, type Answer } from './http-client.ts';
import { pause, setUp, troubleOf } from './trouble.ts';

/** The service, for display. `redact`: see `Login`. */
export type Service = Readonly<{ name: string; shown: (text: string) => string }>;

/** Longest pause that a service can ask for. */
const PAUSE_MAX_MS = 3_600_000;
const [MULTI_STATUS, TOO_MANY_REQUESTS] = [207, 429];
const TEXT_MAX = 4_096;

const KINDS: Readonly<Record<number, Trouble['kind']>> = {
  ...{ 400: 'message', 413: 'message', 415: 'message', 422: 'message' },
  ...{ 408: 'timeout', 504: 'timeout' },
  // 409: an earlier attempt is still being processed.
  ...{ 409: 'unavailable', 425: 'unavailable', 503: 'unavailable' },
};

/** Returns null if the status confirms the request. */
export function statusTrouble({ status, headers, body }: Answer, { name, shown }: Service): Trouble | null {
  if (isSuccess(status) && status !== MULTI_STATUS) return null;
  const said = shown(body.toString('utf8', 0, TEXT_MAX)).trim();
  const why = `${name} responded with ${status}${said === '' ? '' : `: ${said}`}`;
  if (status === TOO_MANY_REQUESTS || pauseIn(headers['retry-after'], Date.now()) !== null) return pause(why);
  if (status === MULTI_STATUS)
    return troubleOf('unclear', why, 'Let the service respond with 200 if it has stored all messages');
  const kind = KINDS[status] ?? (status >= 500 ? 'unclear' : null);
  if (kind !== null) return troubleOf(kind, why);
  const { location } = headers;
  if (status >= 300 && status < 400 && location !== undefined) {
    // The path and the query of the new address may be as secret as those of the old one.
    const { protocol, host } = URL.canParse(location) ? new URL(location) : { protocol: '', host: '' };
    const where = host === '' ? 'another path' : `an address at ${shown(`${protocol}//${host}`)}`;
    return setUp(`${name} redirects to ${where}`, 'Enter the new address in `to`');
  }
  const isLogin = status === 401 || status === 403;
  return setUp(
    why,
    isLogin ? 'Correct `user` and `passwordFile`, or `http.headersFile`' : 'Correct the address in `to`',
  );
}

/** Returns the pause that Retry-After asks for; null if it is missing or invalid. `now`: ms since 1970. */
export function pauseIn(header: string | undefined, now: number): number | null {
  if (header === undefined) return null;
  // The form of asctime names no zone, and would be read as local time.
  const date = /:\d\d \d{4}$/.test(header) ? `${header} GMT` : header;
  const ms = /^\d+(\.\d+)?$/.test(header)
    ? Number(header) * 1000
    : (/\d:\d\d/.test(date) ? Date.parse(date) : NaN) - now;
  return Number.isNaN(ms) ? null : Math.min(Math.max(ms, 0), PAUSE_MAX_MS);
}
