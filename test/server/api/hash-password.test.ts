/** Passwords from browsers. Source: src/server/api/hash-password.ts. */
import { expect, test } from 'vitest';
import type { OperatorChange } from '../../../src/admin/index.ts';
import { endpoints } from '../../../src/server/api/endpoints.ts';
import { hashIfPlain } from '../../../src/server/api/hash-password.ts';
import { EndpointHarness } from './endpoint-harness.ts';

const typed = { type: 'person', name: 'ben', role: 'run', password: 'correct horse' } as const;

test('the server makes the record of a typed password, and keeps and tells nothing else of it', async () => {
  const changes: OperatorChange[] = [];
  const operators = {
    change: async (change: OperatorChange) => {
      changes.push(change);
      return { kind: 'done' };
    },
  };
  const server = new EndpointHarness({ operators });
  await server.request('POST /operators', typed);
  expect(changes).toMatchObject([{ name: 'ben', password: { cost: { r: 8 } } }]);
  expect(JSON.stringify([changes, server.events])).not.toContain('horse');
});

test('a password that others could have read is refused, as is one that no client would send again', async () => {
  const made = async (): Promise<object> => ({});
  await expect(hashIfPlain('x', { isPrivate: false }, made)).rejects.toMatchObject({ code: 'LS_ADMIN_TLS' });
  await expect(hashIfPlain('', { isPrivate: true }, made)).rejects.toThrow('the password is empty');
  await expect(hashIfPlain('two\nlines', { isPrivate: true }, made)).rejects.toThrow('single line');
  const record = { hash: 'h' };
  expect(await hashIfPlain(record, { isPrivate: false }, made)).toBe(record);
});

test('users can be given a typed password too; an empty one gets as far as the check that explains what is wrong', () => {
  const change = { type: 'addUser', name: 'ann', credential: 'correct horse' };
  expect(endpoints['POST /access'].requestSchema.safeParse(change).success).toBe(true);
  expect(endpoints['POST /access'].requestSchema.safeParse({ ...change, credential: '' }).success).toBe(true);
  expect(endpoints['POST /operators'].requestSchema.safeParse({ ...typed, password: '' }).success).toBe(true);
});

test('somebody who types a name that no operator can have learns which ones are possible', () => {
  const { requestSchema, expectedBody } = endpoints['POST /operators'];
  expect(requestSchema.safeParse({ ...typed, name: 'Ben Smith' }).success).toBe(false);
  expect(expectedBody).toContain('letters, digits');
});
