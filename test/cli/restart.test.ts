/** `lockstep restart` says why it waits. Source: docs/operate/upgrade.md. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { restartServer } from '../../src/cli/lifecycle/restart.ts';
import { active, healthResult, passive } from '../support/samples/server-status.ts';
import type { ServerStatus } from '../../src/reports/index.ts';

test.each([
  [2, []],
  [9, [expect.stringMatching(/^Waiting, because the pair is at risk: .*no certificate for gate.test/)]],
])(
  'a pair that is at risk for %i s after a restart is explained only if that lasts',
  async (seconds, lines) => {
    onTestFinished(() => void vi.restoreAllMocks());
    let elapsed = 0;
    vi.spyOn(performance, 'now').mockImplementation(() => elapsed * 1_000);
    vi.spyOn(console, 'log').mockImplementation(() => undefined);
    const errors = vi.spyOn(console, 'error').mockImplementation(() => undefined);
    const looks = [healthResult('listeners', { why: 'no certificate for gate.test', remedy: 'install one' })];
    let standby: ServerStatus = passive;
    const own = {
      status: async () =>
        standby === passive || (elapsed += 1) <= seconds ? standby : { ...standby, looks: [] },
      post: async () => {
        standby = { ...passive, pid: passive.pid + 1, looks };
        return { pid: passive.pid };
      },
    };
    const servers = { server: 'secondary', own, peer: { status: async () => active }, profile: null };
    expect(await restartServer('secondary', servers as never, { for: 60_000, why: '' } as never)).toBe(0);
    expect(errors.mock.calls.flat()).toEqual(lines);
  },
);
