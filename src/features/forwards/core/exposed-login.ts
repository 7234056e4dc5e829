/** Keeps a forward from sending its login over a network without TLS. */
import { exposesCredential, exposureRemedy } from '../../../base/index.ts';
import { redactedAddress } from './destination-address.ts';
import type { ForwardFailure } from './forward-failure.ts';
import type { Forward } from './forward-options.ts';

/** Any other header may be a credential, because each service names its own. */
const PUBLIC_HEADER = /^(content-.*|accept(-.*)?|user-agent|cache-control)$/;

/** Null if the forward may connect to this address. `headers`: the names in `http.headersFile`, in lower case. */
export function exposedLogin(
  { passwordFile, passwordWithoutTls }: Forward,
  address: string,
  headers: readonly string[] = [],
): ForwardFailure | null {
  const hasLogin = passwordFile !== '' || headers.some((name) => !PUBLIC_HEADER.test(name));
  if (passwordWithoutTls || !exposesCredential(address, hasLogin)) return null;
  return {
    kind: 'setUp',
    why: `nothing is sent to ${redactedAddress(address)}, because the password or token would cross the network unencrypted`,
    todo: exposureRemedy(address, 'passwordWithoutTls'),
  };
}
