/**
 * The examples for stomp.py and for stompjs in a browser, and Debian's libraries, against a real pair. Source: docs/clients/stomp.md.
 *
 * @module-tag integration
 */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { otherServer, SERVERS, type ServerName } from '../../src/base/index.ts';
import { projectDirectory } from '../../src/profile/index.ts';
import { openChromium } from '../support/browser/chromium.ts';
import { ClientProcess } from '../support/processes/client-process.ts';
import { listeningPair } from '../support/processes/listening-pair.ts';
import { StompSocket } from '../support/processes/stomp-socket.ts';

const NOTES = Array.from({ length: 600 }, (_, n) => `größe ${n}`);
const example = (name: string): string => join(projectDirectory, 'examples', name);

test('no message with a receipt is lost in a kill -9, and those without one are sent again', async () => {
  const { pair, active, portsOf, urlsOf } = await listeningPair(['stomp', 'stompws']);
  const script = new ClientProcess([
    '/usr/bin/python3',
    '-X',
    'utf8',
    example('stomp-python.py'),
    ...portsOf('stomp').map((port) => `127.0.0.1:${port}`),
  ]);
  const browser = await openChromium();
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  await page.goto(`${pathToFileURL(example('stompjs.html')).href}#${urlsOf('stompws').join()}`);
  const send = (notes: readonly string[]): Promise<void> => {
    script.writeLine(notes.join('\n'));
    return page.locator('input').evaluate((input: HTMLInputElement, all) => {
      for (input.value of all) input.form?.requestSubmit();
    }, notes);
  };
  const counts = async (word: string): Promise<number[]> =>
    [script.lines, (await page.locator('pre').innerText()).split('\n')].map(
      (lines) => NOTES.filter((note) => lines.includes(`${word} ${note}`)).length,
    );

  await send(NOTES.slice(0, 100));
  await expect.poll(() => counts('stored')).toEqual([100, 100]);
  await send(NOTES.slice(100, 500));
  pair.server(active).kill('SIGKILL');
  await send(NOTES.slice(500));
  for (const word of ['stored', 'received']) await expect.poll(() => counts(word)).toEqual([600, 600]);
});

const INTERPRETERS = { php: 'php', rb: 'ruby', pl: 'perl', py: '/usr/bin/python3' };

test('consumers in PHP, Ruby, Perl and Python get a backlog, and go on after a switchover and a kill -9', async () => {
  const { pair, active, portsOf } = await listeningPair(['stomp']);
  const portOf = (name: ServerName): number => portsOf('stomp')[SERVERS.indexOf(name)];
  const sent: string[] = [];
  const send = async (to: ServerName): Promise<void> => {
    const producer = await StompSocket.connect(portOf(to));
    for (let n = 0; n < 50; n += 1) {
      sent.push(`order ${sent.length}`);
      for (const language of Object.keys(INTERPRETERS))
        producer.write('SEND', { destination: `/queue/${language}` }, sent.at(-1));
    }
    expect(await producer.ask('DISCONNECT', {})).toBe(true);
  };
  await send(active);
  const consumers = Object.entries(INTERPRETERS).map(
    ([language, interpreter]) =>
      new ClientProcess([
        interpreter,
        join(import.meta.dirname, `../support/stomp-clients/consumer.${language}`),
        `/queue/${language}`,
        ...[active, otherServer(active)].map((name) => String(portOf(name))),
      ]),
  );
  const expectAll = async (): Promise<void> => {
    await Promise.all(consumers.map((one) => one.waitForLine(sent.at(-1) ?? '')));
    expect(consumers.map(({ lines }) => [...new Set(lines)])).toEqual(consumers.map(() => sent));
  };
  await expectAll();

  await send(active);
  expect((await pair.run('switchover', active)).code).toBe(0);
  await pair.waitUntilProtected();
  await send(otherServer(active));
  await expectAll();

  await send(otherServer(active));
  pair.server(otherServer(active)).kill('SIGKILL');
  await pair.waitForState(active, 'STANDALONE');
  await pair.until('the port for STOMP', () => StompSocket.connect(portOf(active)).catch(() => null));
  await send(active);
  await expectAll();
});
