/**
 * `lockstep profiles diff`: the differences between two profiles with their positions, and which of them are
 * errors. Source: docs/operate/doctor.md.
 */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { pairDifferences, projectDirectory } from '../../src/profile/index.ts';

test('the shipped profiles differ in what crosses and in their own ports; nothing that is alike is shown', async () => {
  const fileOf = (server: string): string =>
    join(projectDirectory, 'profiles/haprofile1', server, 'peer.yaml');
  const found = await pairDifferences(fileOf, '/home');
  expect(found.find(({ key }) => key === 'peer.port')).toMatchObject({
    relation: 'backchannel.port',
    sides: [
      { server: 'primary', value: '7302', where: expect.stringMatching(/primary\/peer\.yaml:\d+:\d+$/) },
      { server: 'secondary', value: '7301' },
    ],
  });
  expect(found.filter(({ relation }) => relation === 'same')).toEqual([]);
  expect(found.map(({ key }) => key)).not.toContain('pair.name');
});
