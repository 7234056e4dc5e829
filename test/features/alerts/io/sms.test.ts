/** The shipped example for an SMS gateway, as in docs/operate/alerts.md. */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { SystemNotifier } from '../../../../src/features/alerts/io/index.ts';
import { projectDirectory } from '../../../../src/profile/index.ts';

const messenger = new SystemNotifier({
  host: '',
  port: 25,
  tls: 'none',
  user: '',
  passwordFile: '',
  caFile: '',
  from: '',
  perHourMax: 1,
});

test(
  'alarms/sms.sh gives number and text to the gateway, and fails where that refuses',
  { tags: ['integration'] },
  async () => {
    let status = 200;
    const bodies: string[] = [];
    const gateway = createServer((request, response) => {
      let body = '';
      request.setEncoding('utf8').on('data', (text: string) => (body += text));
      request.on('end', () => {
        bodies.push(body);
        response.writeHead(status).end();
      });
    });
    await new Promise<void>((settle) => gateway.listen(0, '127.0.0.1', settle));
    onTestFinished(() => new Promise((settle) => gateway.close(() => settle())));
    const { port } = gateway.address() as AddressInfo;
    const send = () =>
      messenger.send({
        way: 'script',
        command: [join(projectDirectory, 'docs/alarms/sms.sh'), `http://127.0.0.1:${port}/send`, '+49 170 0'],
        input: '{}\n',
        variables: { LOCKSTEP_PAIR: 'plant-a', LOCKSTEP_SUMMARY: 'ALONE since 02:37: "$(id)" & more' },
      });
    expect(await send()).toEqual({ kind: 'sent' });
    expect(Object.fromEntries(new URLSearchParams(bodies[0]))).toEqual({
      to: '+49 170 0',
      text: 'plant-a: ALONE since 02:37: "$(id)" & more',
    });
    status = 500;
    expect(await send()).toMatchObject({ kind: 'failed', why: expect.stringMatching(/500/) as string });
  },
);

test('a program that is not there, and one that reads nothing, are no trouble', async () => {
  const run = (command: readonly string[]) =>
    messenger.send({ way: 'script', command, input: 'x'.repeat(1_000_000), variables: {} });
  expect(await run(['/no/such/program'])).toMatchObject({ kind: 'failed' });
  expect(await run(['/bin/true'])).toEqual({ kind: 'sent' });
  expect(await run(['/bin/false'])).toEqual({ kind: 'failed', why: 'it exited with 1' });
});
