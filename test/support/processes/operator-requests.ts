/** Requests of an operator over HTTPS, to the admin port or the web console of a pair with `certificateSettings`. */
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { json } from 'node:stream/consumers';
import { authority } from './pair-certificate.ts';

export const basic = (name: string, password: string): string =>
  `Basic ${Buffer.from(`${name}:${password}`).toString('base64')}`;

export async function openRequest(
  port: number,
  path: string,
  authorization: string,
  body?: object,
): Promise<IncomingMessage> {
  const method = body === undefined ? 'GET' : 'POST';
  const sent = request({
    host: '127.0.0.1',
    port,
    path,
    method,
    ca: authority.certificate,
    agent: false,
    headers: { authorization },
  });
  const [response] = await once(sent.end(JSON.stringify(body)), 'response');
  return response;
}

/** Returns `ok`, or the code of the error. */
export async function outcomeOf(...args: Parameters<typeof openRequest>): Promise<string> {
  const response = await openRequest(...args);
  const { code } = (await json(response)) as { code: string };
  return response.statusCode === 200 ? 'ok' : code;
}

/** Returns the header of a session of the web console. */
export async function signIn(port: number, name: string, password: string): Promise<string> {
  const { pass, why } = (await json(await openRequest(port, '/sign-in', '', { name, password }))) as Record<
    string,
    string
  >;
  if (pass === undefined) throw new Error(why);
  return `Bearer ${pass}`;
}
