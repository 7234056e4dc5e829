/** Builds the failures of a forward, which explain why another system can't be used, and what to do about it. */
import { errorCode, errorText } from '../../base/index.ts';
import type { Trouble } from '../../core/forwards/index.ts';

/** Longest reason. Other systems supply some of it. */
const TEXT_MAX = 300;

/** Makes one short line of a text from another system. */
export const shortLine = (text: string): string =>
  text
    .slice(0, 10 * TEXT_MAX)
    .replaceAll(/[\s\u0000-\u001f\u007f-\u009f]+/g, ' ')
    .trim()
    .slice(0, TEXT_MAX);

export const troubleOf = (kind: Trouble['kind'], why: string, todo = ''): Trouble => ({
  kind,
  why: shortLine(why),
  todo,
});
export const setUp = (why: string, todo: string): Trouble => troubleOf('setUp', why, todo);
export const later = (why: string, todo = ''): Trouble => troubleOf('later', why, todo);
export const pause = (why: string): Trouble => ({ ...later(why), isPause: true });
export const refusal = (why: string): Trouble => troubleOf('message', why);

/** For a file of the forward that can't be used. The error names the file. */
export const fileTrouble = (error: unknown): Trouble =>
  setUp(errorText(error), 'Correct the file, or its path in this forward');

type Reason = Readonly<{
  codes: RegExp;
  trouble: (place: string, error: unknown) => Trouble;
}>;

const REASONS: readonly Reason[] = [
  {
    codes: /^ECONNREFUSED$/,
    trouble: (place) => later(`${place} refuses connections`, 'Check that the service is running there'),
  },
  {
    codes: /^(ENOTFOUND|EAI_AGAIN)$/,
    trouble: (place) =>
      later(
        `the address of ${place} can't be found`,
        'Check the name in `to`, and the name service of this machine',
      ),
  },
  {
    codes: /^(ETIMEDOUT|EHOSTUNREACH|ENETUNREACH|EHOSTDOWN)$/,
    trouble: (place) =>
      later(`${place} is not responding`, 'Check the network and the firewalls along the route'),
  },
  {
    codes: /^CERT_HAS_EXPIRED$/,
    trouble: (place) => setUp(`the certificate of ${place} has expired`, 'Renew it there'),
  },
  {
    codes: /^CERT_NOT_YET_VALID$/,
    trouble: (place) =>
      setUp(`the certificate of ${place} is not valid yet`, 'Check the clocks of both machines'),
  },
  {
    codes: /^ERR_TLS_CERT_ALTNAME_INVALID$/,
    trouble: (place, error) =>
      setUp(
        `the certificate of ${place} is for another name (${reasonIn(error)})`,
        'Use a name from the certificate in `to`, or get a certificate for this name',
      ),
  },
  {
    codes: /^(DEPTH_ZERO_SELF_SIGNED_CERT|SELF_SIGNED_CERT_IN_CHAIN|UNABLE_TO_.*|CERT_.*|INVALID_.*)$/,
    trouble: (place, error) =>
      setUp(
        `the certificate of ${place} is not accepted (${errorCode(error) ?? ''})`,
        'Set `caFile` to the certificate of the authority that signed it',
      ),
  },
  {
    codes: /^ERR_SSL_.*ALERT_(.*CERTIFICATE.*|UNKNOWN_CA|DECRYPT_ERROR|ACCESS_DENIED|HANDSHAKE_FAILURE)$/,
    trouble: (place) =>
      setUp(
        `${place} refuses the certificate of this server, or requires one`,
        'Check `certificateFile` and `keyFile`, and which certificates are allowed there',
      ),
  },
  {
    codes: /^(ERR_SSL_|EPROTO)/,
    trouble: (place, error) =>
      setUp(
        `${place} does not accept TLS from this server (${reasonIn(error)})`,
        'Check protocol and port in `to`',
      ),
  },
];

/** `hostPort`: host and port, for display. */
export function connectionTrouble(place: string, error: unknown): Trouble {
  const code = errorCode(error) ?? '';
  const known = REASONS.find(({ codes }) => codes.test(code));
  return known?.trouble(place, error) ?? later(`the connection to ${place} failed: ${errorText(error)}`);
}

/** Node adds a short reason to errors of TLS. */
const reasonIn = (error: unknown): string =>
  error instanceof Error && 'reason' in error ? String(error.reason) : errorText(error);
