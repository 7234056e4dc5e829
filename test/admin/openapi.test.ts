/** Compares the description of the admin API with the server. */
import { expect, onTestFinished, test } from 'vitest';
import { openAdmin } from '../../src/admin/index.ts';
import { endpoints } from '../../src/server/api/endpoints.ts';
import { adminToken } from '../../src/admin/token.ts';
import { adminOptions, SECRET } from '../support/admin-options.ts';
import { active, alone, passive } from '../support/samples/server-status.ts';

test('every route that is described is there, and takes no other method', async () => {
  const admin = await openAdmin(adminOptions({ 'GET /status': () => passive }));
  onTestFinished(() => admin.close());
  const at = `http://127.0.0.1:${admin.port}`;
  const { paths } = (await (await fetch(`${at}/openapi.json`)).json()) as {
    paths: Record<string, Record<string, unknown>>;
  };
  expect(Object.keys(paths)).toEqual(expect.arrayContaining(['/status', '/operators', '/health/live']));
  const headers = { authorization: `Bearer ${adminToken(SECRET)}` };
  for (const [path, methods] of Object.entries(paths).filter(([name]) => !name.startsWith('/health')))
    for (const method of ['GET', 'POST', 'DELETE']) {
      const { status } = await fetch(at + path, { method, headers });
      expect([path, method, status === 405]).toEqual([path, method, !(method.toLowerCase() in methods)]);
    }
});

test('a status has no field that is not described', () => {
  for (const status of [active, passive, alone])
    expect(endpoints['GET /status'].responseSchema.parse(status)).toEqual(status);
});
