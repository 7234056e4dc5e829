/** The words on the console that people and scripts look for. They must stay as they are. */
import { expect, onTestFinished, test } from 'vitest';
import { TestPair } from '../../support/memory/test-pair.ts';
import { held } from '../arbitration/arbiter-contract.ts';
import { ShareFixture } from '../arbitration/share-fixture.ts';

test('the console shows the words that people and scripts look for', async () => {
  const pair = await TestPair.startProtected();
  pair.secondary.port.occupy();
  pair.primary.crash();
  await pair.run(20_000);

  const share = await ShareFixture.create();
  onTestFinished(() => share.close());
  await held(share.arbiter('primary'));

  const lines = [...pair.lines, ...share.lines].map(({ text }) => text);
  for (const words of [
    'Primary Server switched to ACTIVE (from ',
    'Primary Server is DEAD: ',
    'Secondary Server does not serve: ',
    'Successfully acquired lock on: ',
  ])
    expect(lines).toContainEqual(expect.stringContaining(words));
});
