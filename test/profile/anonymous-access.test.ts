/** A profile that lets other machines connect must say whether clients need a login. */
import { expect, test } from 'vitest';
import { validateProfile, type ProfileRequest } from '../../src/profile/index.ts';
import { shippedProfile } from '../support/shipped-profiles.ts';

async function refusals(sets: readonly string[], purpose: ProfileRequest['purpose'] = 'check') {
  const text = await shippedProfile('primary');
  const { issues } = await validateProfile({
    file: 'peer.yaml',
    text,
    server: 'primary',
    home: '.',
    sets,
    purpose,
  });
  return issues.map(({ code, text: said }) => `${code} ${said}`);
}

test.each([
  ['listeners.mqtt.host=0.0.0.0', 'listeners.mqtt.host'],
  ['listeners.stomp.host=broker.example.org', 'listeners.stomp.host'],
  ['listeners.openwire.proxyProtocol=required', 'listeners.openwire.proxyProtocol'],
  ['listeners.more={ plant: { kind: amqpws, host: "::", port: 81 } }', 'listeners.more.plant.host'],
])('a shipped profile with %s needs access.anonymous', async (set, key) => {
  const [only, ...others] = await refusals([set]);
  expect(others).toEqual([]);
  expect(only).toContain(`LS_PROFILE_ANONYMOUS access.anonymous: missing, and ${key} lets`);
  expect(only).toContain('anonymous: deny');
  for (const value of ['loopback', 'allow', 'deny'])
    expect(await refusals([set, `access.anonymous=${value}`])).toEqual([]);
  // Commands still reach a server of the last release that runs with it.
  expect(await refusals([set], 'look')).toEqual([]);
});

test.each(['listeners.mqtt.host=::1', 'listeners.ws.host=0.0.0.0'])('with %s, it needs none', async (set) => {
  expect(await refusals([set])).toEqual([]);
});
