/** The Access page: who may connect, and commands that could affect the wrong person. */
import { h } from 'preact';
import { renderToString } from 'preact-render-to-string';
import { expect, test, vi } from 'vitest';
import { inBrowser } from './browser.ts';

inBrowser();
const { savePerson, WhoMayConnect } = await import('../../src/web/pages/access.tsx');

test('somebody who adds an operator never replaces one with the same name', async () => {
  const asked: unknown[] = [];
  vi.stubGlobal('fetch', async (_: string, { body }: { body: string }) => {
    asked.push(JSON.parse(body));
    return Response.json({ kind: 'done' });
  });
  const ann = { name: 'ann', role: 'run', password: 'correct horse' } as const;
  expect(await savePerson(ann, [{ name: 'ann' }])).toMatchObject({ kind: 'refused' });
  expect(asked).toEqual([]);
  expect(await savePerson(ann, [{ name: 'ben' }])).toEqual({ kind: 'done' });
  expect(asked).toEqual([{ type: 'person', ...ann }]);
});

test('the page says that anybody may connect, and only if that is so', () => {
  const shown = (more: object): string =>
    renderToString(h(WhoMayConnect, { access: { isServing: true, users: [], rules: [], ...more } }));
  expect(shown({ anonymous: 'allow' })).toMatch(/Anybody .* may connect .* every topic/);
  expect(shown({ anonymous: 'deny', passwordless: 'deny' })).not.toContain('Anybody');
  expect(shown({ anonymous: 'deny', passwordless: 'allow' })).toContain('Anybody who knows the name');
});
