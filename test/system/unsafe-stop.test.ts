/**
 * The commands that stop a server, while that would end the service. Source: docs/operate/status.md.
 *
 * @module-tag integration
 */
import { expect, test } from 'vitest';
import { shellQuote, type ServerName } from '../../src/base/index.ts';
import { ClientProcess } from '../support/processes/client-process.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { freshPair } from '../support/processes/traffic.ts';
import { WitnessedPair } from '../support/processes/witnessed-pair.ts';

/** Returns the exit code and the output. `rest`: the end of the command line. `answer`: typed after the warning. */
async function stopOnTerminal(
  pair: PairUnderTest,
  server: ServerName,
  rest: string,
  answer: string | null,
): Promise<string> {
  const line = [process.execPath, ...pair.arguments('stop', server)].map(shellQuote).join(' ');
  const command = new ClientProcess(['script', '-qec', `${line} ${rest}`, '/dev/null'], pair.environment);
  await command.waitForLine('no server is active once');
  if (answer !== null) command.writeLine(answer);
  return `${await command.ended} ${command.lines.join('\n')}`;
}

test('without its witness, the guarded commands leave the standby running', async () => {
  const site = await WitnessedPair.start(20);
  const { pair, witness, active, passive } = site;
  const cost = `no server is active once ${passive} has stopped`;
  const inScript = async (command: string, ...flags: string[]): Promise<string> => {
    const { code, output } = await pair.run(command, passive, flags);
    return `${code} ${output}`;
  };

  await witness.end('SIGKILL');
  await expect.poll(async () => (await pair.status(passive))?.costOfStop).toContain(cost);
  expect(await inScript('stop', '--if-safe')).toMatch(new RegExp(`^5 .*${cost}.*LS_CLI_UNSAFE`));
  expect(await inScript('server stop', '--if-safe')).toMatch(new RegExp(`^5 .*${cost}.*LS_CLI_UNSAFE`));
  expect(await inScript('restart')).toMatch(new RegExp(`^5 .*${cost}.*LS_CLI_RESTART`));
  expect(await stopOnTerminal(pair, passive, '', 'no')).toMatch(/^5 .*Type yes.*LS_CLI_ASK/s);
  expect(await pair.state(passive)).toBe('PASSIVE');
  await site.traffic.waitForAcks(5);

  await witness.start();
  await site.waitUntilProtected();
  expect(await inScript('stop', '--if-safe')).toMatch(
    new RegExp(`^0 .*${active} is active \\(STANDALONE\\)$`),
  );
  expect(await inScript('stop', '--if-safe')).toMatch(/^6 .*could not be checked/);
});

for (const { who, rest, isAsked, tags } of [
  { who: 'a person who agrees', rest: '', isAsked: true, tags: [] },
  { who: 'a person who adds --anyway', rest: '--anyway', isAsked: false, tags: ['long'] },
  { who: 'a script that reads the output', rest: '| cat', isAsked: false, tags: [] },
])
  test(`the only active server is stopped by ${who}`, { tags }, async () => {
    const pair = await freshPair();
    pair.start('primary', ['--new-pair']);
    await pair.waitForState('primary', 'STANDALONE');
    const result = await stopOnTerminal(pair, 'primary', rest, isAsked ? 'yes' : null);
    expect(result).toMatch(/^0 no server is active once primary has stopped.*primary has stopped \(process/s);
    expect(result.includes('Type yes')).toBe(isAsked);
    expect(await pair.server('primary').ended).toBe(0);
  });
