/** Sends an alert to a webhook, as an HTTP POST to the address in the profile. It does not follow redirects. */
import { request as requestHttp } from 'node:http';
import { request as requestHttps } from 'node:https';
import { isIP } from 'node:net';
import { exposesCredential, exposureRemedy } from '../../../base/index.ts';
import type { SendResult, AlertMessage } from '../ports.ts';
import { trustedAuthorities } from '../../../io/credentials/index.ts';

const TIMEOUT_MS = 10_000;
/** Status codes that are worth a retry: timeout and too many requests. */
const RETRIABLE: readonly number[] = [408, 429];

export async function callWebhook({
  url,
  caFile,
  passwordWithoutTls,
  body,
  id,
}: Extract<AlertMessage, { way: 'webhook' }>): Promise<SendResult> {
  if (!passwordWithoutTls && exposesCredential(url))
    return {
      kind: 'failed',
      why: `the password or token in its address would cross the network unencrypted. ${exposureRemedy(url, 'webhook.passwordWithoutTls')}`,
    };
  const ca = url.startsWith('https:') ? await trustedAuthorities(caFile) : [];
  return new Promise((settle, reject) => {
    const request = url.startsWith('https:') ? requestHttps : requestHttp;
    const headers = {
      'content-type': 'application/json',
      'content-length': Buffer.byteLength(body),
      'idempotency-key': id,
      'user-agent': 'lockstep',
    };
    const outgoing = request(url, { method: 'POST', headers, ca, agent: false }, (response) => {
      const { statusCode: status = 0 } = response;
      response.resume();
      const isDone = status >= 200 && status < 300;
      const isPermanent = status >= 300 && status < 500 && !RETRIABLE.includes(status);
      settle(
        isDone
          ? { kind: 'sent' }
          : { kind: isPermanent ? 'refused' : 'failed', why: `it responded with ${status}` },
      );
      outgoing.destroy();
    });
    let awaited = isIP(outgoing.host.replaceAll(/[[\]]/g, '')) === 0 ? ' from a name server' : '';
    outgoing.on('socket', (socket) => socket.once('lookup', () => (awaited = '')));
    const timer = setTimeout(
      () => outgoing.destroy(new Error(`no response${awaited} for ${TIMEOUT_MS / 1000} s`)),
      TIMEOUT_MS,
    );
    outgoing.on('close', () => clearTimeout(timer));
    outgoing.on('error', reject);
    outgoing.end(body);
  });
}
