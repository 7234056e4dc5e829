/** Builds the failures of a forward, which explain why another system can't be used, and what to do about it. */
import { errorCode, errorText } from '../../../base/index.ts';
import type { ForwardFailure } from '../core/index.ts';

/** Longest reason. Other systems supply some of it. */
const TEXT_MAX = 300;

/** Makes one short line of a text from another system. */
const shortLine = (text: string): string =>
  text
    .slice(0, 10 * TEXT_MAX)
    .replaceAll(/[\s\u0000-\u001f\u007f-\u009f]+/g, ' ')
    .trim()
    .slice(0, TEXT_MAX);

export const forwardFailure = (kind: ForwardFailure['kind'], why: string, todo = ''): ForwardFailure => ({
  kind,
  why: shortLine(why),
  todo,
});
export const setupFailure = (why: string, todo: string): ForwardFailure => forwardFailure('setUp', why, todo);
export const temporaryFailure = (why: string, todo = ''): ForwardFailure =>
  forwardFailure('later', why, todo);
export const throttledFailure = (why: string): ForwardFailure => ({
  ...temporaryFailure(why),
  isPause: true,
});
export const messageFailure = (why: string): ForwardFailure => forwardFailure('message', why);

/** For a file of the forward that can't be used. The error names the file. */
export const fileFailure = (error: unknown): ForwardFailure =>
  setupFailure(errorText(error), 'Correct the file, or its path in this forward');

type Reason = Readonly<{
  codes: RegExp;
  failure: (hostPort: string, error: unknown) => ForwardFailure;
}>;

const REASONS: readonly Reason[] = [
  {
    codes: /^ECONNREFUSED$/,
    failure: (hostPort) => ({
      ...temporaryFailure(`${hostPort} refuses connections`, 'Check that the service is running there'),
      isPortClosed: true,
    }),
  },
  {
    codes: /^(LOOKUP_TIMEOUT|EAI_AGAIN)$/,
    failure: (hostPort) =>
      temporaryFailure(
        `the name of ${hostPort} can't be resolved, because no name server answers`,
        'Check the name service (DNS) of this machine',
      ),
  },
  {
    codes: /^HANDSHAKE_TIMEOUT$/,
    failure: (hostPort) =>
      temporaryFailure(
        `${hostPort} accepts connections, but does not finish the TLS handshake`,
        'Check the service there, and protocol and port in `to`',
      ),
  },
  {
    codes: /^ENOTFOUND$/,
    failure: (hostPort) =>
      temporaryFailure(
        `the address of ${hostPort} can't be found`,
        'Check the name in `to`, and the name service of this machine',
      ),
  },
  {
    codes: /^(ETIMEDOUT|EHOSTUNREACH|ENETUNREACH|EHOSTDOWN)$/,
    failure: (hostPort) =>
      temporaryFailure(
        `${hostPort} is not responding`,
        'Check the network and the firewalls along the route',
      ),
  },
  {
    codes: /^CERT_HAS_EXPIRED$/,
    failure: (hostPort) => setupFailure(`the certificate of ${hostPort} has expired`, 'Renew it there'),
  },
  {
    codes: /^CERT_NOT_YET_VALID$/,
    failure: (hostPort) =>
      setupFailure(`the certificate of ${hostPort} is not valid yet`, 'Check the clocks of both machines'),
  },
  {
    codes: /^ERR_TLS_CERT_ALTNAME_INVALID$/,
    failure: (hostPort, error) =>
      setupFailure(
        `the certificate of ${hostPort} is for another name (${reasonIn(error)})`,
        'Use a name from the certificate in `to`, or get a certificate for this name',
      ),
  },
  {
    codes: /^(DEPTH_ZERO_SELF_SIGNED_CERT|SELF_SIGNED_CERT_IN_CHAIN|UNABLE_TO_.*|CERT_.*|INVALID_.*)$/,
    failure: (hostPort, error) =>
      setupFailure(
        `the certificate of ${hostPort} is not accepted (${errorCode(error) ?? ''})`,
        'Set `caFile` to the certificate of the authority that signed it',
      ),
  },
  {
    codes: /^ERR_SSL_.*ALERT_(.*CERTIFICATE.*|UNKNOWN_CA|DECRYPT_ERROR|ACCESS_DENIED|HANDSHAKE_FAILURE)$/,
    failure: (hostPort) =>
      setupFailure(
        `${hostPort} refuses the certificate of this server, or requires one`,
        'Check `certificateFile` and `keyFile`, and which certificates are allowed there',
      ),
  },
  {
    codes: /^(ERR_SSL_|EPROTO)/,
    failure: (hostPort, error) =>
      setupFailure(
        `${hostPort} does not accept TLS from this server (${reasonIn(error)})`,
        'Check protocol and port in `to`',
      ),
  },
];

/** `hostPort`: host and port, for display. */
export function connectionFailure(hostPort: string, error: unknown): ForwardFailure {
  const code = errorCode(error) ?? '';
  const known = REASONS.find(({ codes }) => codes.test(code));
  return (
    known?.failure(hostPort, error) ??
    temporaryFailure(`the connection to ${hostPort} failed: ${errorText(error)}`)
  );
}

/** Node adds a short reason to errors of TLS. */
const reasonIn = (error: unknown): string =>
  error instanceof Error && 'reason' in error ? String(error.reason) : errorText(error);
