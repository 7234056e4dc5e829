/**
 * Parts of the release check may run on one machine at the same time.
 *
 * @module-tag slow
 */
import { expect, test } from 'vitest';
import { freePorts } from '../support/free-ports.ts';
import { ClientProcess } from '../support/processes/client-process.ts';

/** More than one process has, so that each gets all of its own. */
const COUNT = 3_000;
const STEP = 100;

const PRINT_PORTS = `
  const { freePorts } = await import('./test/support/free-ports.ts');
  for (let n = 0; n < ${COUNT}; n += ${STEP}) console.log(await freePorts(${STEP}));
`;

test('another process gets none of the ports of this one, even if no server has taken them yet', async () => {
  const own: number[] = [];
  for (let n = 0; n < COUNT; n += STEP) own.push(await freePorts(STEP));
  const other = new ClientProcess(
    [process.execPath, '--import=tsx', '--input-type=module', '-e', PRINT_PORTS],
    {
      FORCE_COLOR: '0',
    },
  );
  expect(await other.ended, other.stderr).toBe(0);
  const theirs = other.lines.map(Number).filter(Number.isInteger);
  expect(theirs).toHaveLength(own.length);
  expect(theirs.filter((first) => own.some((port) => Math.abs(port - first) < STEP))).toEqual([]);
});
