/**
 * The result of a message by e-mail or HTTP: sent, to be retried, or permanently refused. With real servers
 * on loopback. Source: src/features/alerts/ports.ts.
 *
 * @module-tag slow
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createServer as createHttps } from 'node:https';
import type { AddressInfo } from 'node:net';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import { simpleParser, type ParsedMail } from 'mailparser';
import { SMTPServer, type SMTPServerOptions } from 'smtp-server';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { MailOptions } from '../../../../src/features/alerts/options.ts';
import { SystemNotifier } from '../../../../src/features/alerts/io/index.ts';
import type { SendResult, AlertMessage } from '../../../../src/features/alerts/ports.ts';
import { TestAuthority } from '../../../support/test-authority.ts';

const MAIL: MailOptions = {
  host: '127.0.0.1',
  port: 0,
  tls: 'none',
  user: '',
  passwordFile: '',
  caFile: '',
  from: 'lockstep@example.org',
  perHourMax: 30,
};

async function mailbox(
  options: SMTPServerOptions,
): Promise<{ port: number; mails: ParsedMail[]; to: string[] }> {
  const mails: ParsedMail[] = [];
  const to: string[] = [];
  const server = new SMTPServer({
    disabledCommands: ['AUTH', 'STARTTLS'],
    onData: (stream, { envelope }, answer) => {
      to.push(...envelope.rcptTo.map(({ address }) => address));
      void simpleParser(stream).then((mail) => {
        mails.push(mail);
        answer();
      });
    },
    ...options,
  });
  await new Promise<void>((settle) => server.listen(0, '127.0.0.1', settle));
  onTestFinished(() => new Promise((settle) => server.close(settle)));
  return { port: (server.server.address() as AddressInfo).port, mails, to };
}

const mail = (more: Partial<Extract<AlertMessage, { way: 'email' }>> = {}): AlertMessage => ({
  way: 'email',
  id: 'primary-1-unprotected-begun',
  to: ['ops@example.org', 'night@example.org'],
  subject: 'plant-a: ALONE',
  text: 'It can wait.\n.\nUntil the morning.\n',
  ...more,
});

test('an e-mail arrives as it was written, at every address and at no other', async () => {
  const { port, mails, to } = await mailbox({});
  const subject = 'Prüfung 🔒 <x@example.org>,\r\nBcc: y@example.org';
  expect(await new SystemNotifier({ ...MAIL, port }).send(mail({ subject }))).toEqual({ kind: 'sent' });
  expect(to).toEqual(['ops@example.org', 'night@example.org']);
  expect(mails[0]?.messageId).toBe('<primary-1-unprotected-begun@example.org>');
  expect(mails[0]?.text).toBe('It can wait.\n.\nUntil the morning.\n');
  expect(mails[0]?.subject).toBe('Prüfung 🔒 <x@example.org>, Bcc: y@example.org');
  expect(mails[0]?.headers.has('bcc')).toBe(false);
});

test.each([
  [550, 'refused'],
  [451, 'failed'],
] as const)('a mail server that says %i: %s', async (responseCode, kind) => {
  const { port } = await mailbox({
    onRcptTo: (_address, _session, answer) => answer(Object.assign(new Error('not now'), { responseCode })),
  });
  expect(await new SystemNotifier({ ...MAIL, port }).send(mail())).toMatchObject({
    kind,
    why: expect.stringContaining(String(responseCode)) as string,
  });
});

test('an address that the mail server does not take is named, and the others get it once', async () => {
  const { port, to } = await mailbox({
    onRcptTo: ({ address }, _session, answer) =>
      answer(address.startsWith('night') ? Object.assign(new Error('who?'), { responseCode: 550 }) : null),
  });
  expect(await new SystemNotifier({ ...MAIL, port }).send(mail())).toEqual({
    kind: 'refused',
    isPartial: true,
    why: 'the mail server accepted it for everyone except night@example.org',
  });
  expect(to).toEqual(['ops@example.org']);
});

test.for([
  [['night@example.org']],
  [['night@Example.ORG']],
  [['night.@example.org']],
  [['night@bücher.example']],
  [['nightö@xn--bcher-kva.example']],
  [['Night shift <night@example.org>']],
  [['night@example.org', 'night@EXAMPLE.org']],
])('only the deferred recipient is still owed the mail, in its own spelling: %j', async ([deferred = []]) => {
  const { port, to } = await mailbox({
    lenientAddressParsing: true,
    onRcptTo: ({ address }, _session, answer) => {
      const responseCode = address.includes('night') ? 450 : 550;
      answer(address.startsWith('ops') ? null : Object.assign(new Error('no'), { responseCode }));
    },
  });
  const sent = mail({ to: ['ops@Example.org', ...deferred, 'gone@Example.org'] });
  expect(await new SystemNotifier({ ...MAIL, port }).send(sent)).toMatchObject({
    kind: 'failed',
    left: deferred,
  });
  expect(to).toEqual(['ops@example.org']);
});

test('a mail server that asks for a login is tried again, and is greeted with a full name', async () => {
  const names: string[] = [];
  const { port } = await mailbox({
    onMailFrom: (_address, { hostNameAppearsAs }, answer) => {
      names.push(String(hostNameAppearsAs));
      answer(Object.assign(new Error('Authentication required'), { responseCode: 530 }));
    },
  });
  expect(await new SystemNotifier({ ...MAIL, port }).send(mail())).toMatchObject({ kind: 'failed' });
  expect(names).toEqual([hostname().includes('.') ? hostname() : 'example.org']);
});

test('a password file may be saved by Windows, and an authority of the company signs for the mail server', async () => {
  const authority = TestAuthority.create();
  const { cert, key } = authority.issueLocal();
  const [caFile, passwordFile] = [authority.certificateFile, join(authority.directory, 'password')];
  writeFileSync(passwordFile, Buffer.from('\ufeffgeheim ü \r\n', 'utf16le'));
  const said: unknown[] = [];
  const { port, mails } = await mailbox({
    disabledCommands: [],
    key,
    cert,
    onAuth: ({ password }, _session, answer) => {
      said.push(password);
      answer(null, { user: 'ann' });
    },
  });
  const options = { ...MAIL, port, tls: 'required', user: 'ann', passwordFile } as const;
  expect(await new SystemNotifier(options).send(mail())).toMatchObject({ kind: 'failed' });
  expect(await new SystemNotifier({ ...options, caFile }).send(mail())).toEqual({ kind: 'sent' });
  // As Node accepts additional authorities for all of its connections.
  vi.stubEnv('NODE_EXTRA_CA_CERTS', caFile);
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(await new SystemNotifier(options).send(mail())).toEqual({ kind: 'sent' });
  expect(said).toEqual(['geheim ü', 'geheim ü']);
  expect(mails).toHaveLength(2);
});

test('an authority that was saved as binary or in UTF-16 counts for mail and webhook; a file without a certificate is named', async () => {
  const authority = TestAuthority.create();
  const { cert, key, keyFile } = authority.issue('company', { names: ['IP:127.0.0.1'] });
  const { port } = await mailbox({ disabledCommands: ['AUTH'], cert, key });
  const web = createHttps({ cert, key }, (_, response) => void response.end());
  await new Promise<void>((settle) => web.listen(0, '127.0.0.1', settle));
  onTestFinished(() => new Promise((settle) => web.close(() => settle())));
  const url = `https://127.0.0.1:${(web.address() as AddressInfo).port}/hook`;
  const sent = (caFile: string): Promise<SendResult[]> => {
    const messenger = new SystemNotifier({ ...MAIL, port, tls: 'required', caFile });
    return Promise.all([
      messenger.send(mail()),
      messenger.send({ way: 'webhook', id: '1', url, caFile, body: '{}' }),
    ]);
  };
  for (const delivery of await sent(''))
    // Node's own advice is for developers.
    expect(delivery).toMatchObject({ kind: 'failed', why: expect.not.stringContaining('Node.js') as string });
  for (const caFile of authority.savedFiles())
    expect(await sent(caFile)).toEqual([{ kind: 'sent' }, { kind: 'sent' }]);
  for (const delivery of await sent(keyFile))
    expect(delivery).toMatchObject({
      kind: 'failed',
      why: expect.stringContaining(`there is no certificate in ${keyFile}`) as string,
    });
});

test('nothing is sent without TLS where TLS is required, nor to a server whose certificate nobody knows', async () => {
  const plain = await mailbox({});
  const unknown = await mailbox({ disabledCommands: ['AUTH'] });
  for (const { port } of [plain, unknown])
    expect(await new SystemNotifier({ ...MAIL, port, tls: 'required' }).send(mail())).toMatchObject({
      kind: 'failed',
    });
  expect([...plain.mails, ...unknown.mails]).toEqual([]);
});

test('nobody who listens, and a password file that is not there, are told and tried again', async () => {
  expect(await new SystemNotifier({ ...MAIL, port: 9 }).send(mail())).toMatchObject({ kind: 'failed' });
  const lost = new SystemNotifier({ ...MAIL, user: 'x', passwordFile: '/no/such/file' });
  expect(await lost.send(mail())).toMatchObject({
    kind: 'failed',
    why: expect.stringContaining('/no/such/file') as string,
  });
});

test('a password in another encoding is not sent: the file is named, with the cause', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'lockstep-mail-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const passwordFile = join(directory, 'password');
  writeFileSync(passwordFile, Buffer.from('gr\xfcn\n', 'latin1'));
  expect(await new SystemNotifier({ ...MAIL, user: 'x', passwordFile }).send(mail())).toMatchObject({
    kind: 'failed',
    why: expect.stringContaining(`${passwordFile} has bytes that are not UTF-8: save it as UTF-8`) as string,
  });
});

test.each<readonly [status: number, kind: SendResult['kind']]>([
  [204, 'sent'],
  [302, 'refused'],
  [404, 'refused'],
  [429, 'failed'],
  [503, 'failed'],
])('a web server that says %i: %s, and a redirection is not followed', async (status, kind) => {
  const asked: string[] = [];
  const server = createServer((request, response) => {
    asked.push(`${request.method} ${request.url}`);
    response.writeHead(status, { location: '/elsewhere' }).end();
  });
  await new Promise<void>((settle) => server.listen(0, '127.0.0.1', settle));
  onTestFinished(() => new Promise((settle) => server.close(() => settle())));
  const { port } = server.address() as AddressInfo;
  const call = {
    way: 'webhook',
    id: '1',
    url: `http://127.0.0.1:${port}/hook`,
    caFile: '',
    body: '{}',
  } as const;
  expect((await new SystemNotifier(MAIL).send(call)).kind).toBe(kind);
  expect(asked).toEqual(['POST /hook']);
});
