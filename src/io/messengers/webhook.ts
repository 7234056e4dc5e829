/** Sends an alert to a webhook, as an HTTP POST to the address in the profile. It does not follow redirects. */
import { request as requestHttp } from 'node:http';
import { request as requestHttps } from 'node:https';
import type { Delivery, Outgoing } from '../../ports/index.ts';
import { trustedAuthorities } from '../credentials/index.ts';

const TIME_MS = 10_000;
/** Status codes that are worth a retry: timeout and too many requests. */
const LATER: readonly number[] = [408, 429];

export async function callWebhook({
  url,
  caFile,
  body,
  id,
}: Extract<Outgoing, { way: 'webhook' }>): Promise<Delivery> {
  const ca = url.startsWith('https:') ? await trustedAuthorities(caFile) : [];
  return new Promise((settle, reject) => {
    const request = url.startsWith('https:') ? requestHttps : requestHttp;
    const headers = {
      'content-type': 'application/json',
      'content-length': Buffer.byteLength(body),
      'idempotency-key': id,
      'user-agent': 'lockstep',
    };
    const asked = request(url, { method: 'POST', headers, ca, agent: false }, (response) => {
      const { statusCode: status = 0 } = response;
      response.resume();
      const isDone = status >= 200 && status < 300;
      const isForGood = status >= 300 && status < 500 && !LATER.includes(status);
      settle(
        isDone
          ? { kind: 'sent' }
          : { kind: isForGood ? 'refused' : 'failed', why: `it responded with ${status}` },
      );
      asked.destroy();
    });
    const timer = setTimeout(() => asked.destroy(new Error(`no response for ${TIME_MS / 1000} s`)), TIME_MS);
    asked.on('close', () => clearTimeout(timer));
    asked.on('error', reject);
    asked.end(body);
  });
}
