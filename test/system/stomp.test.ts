/**
 * The examples for stomp.py and for stompjs in a browser, against a real pair. Source: docs/clients/stomp.md.
 *
 * @module-tag integration
 */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { projectDirectory } from '../../src/profile/index.ts';
import { openChromium } from '../support/browser/chromium.ts';
import { ClientProcess } from '../support/processes/client-process.ts';
import { listeningPair } from '../support/processes/listening-pair.ts';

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
