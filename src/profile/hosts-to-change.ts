/**
 * Finds the settings that still assume one machine, as the shipped profiles do, in a pair that is meant for two. It
 * also reads profiles with errors, so that one check lists everything that is left to edit.
 */
import { isAbsolute } from 'node:path';
import { otherServer, protocolOfKind, type ServerName } from '../base/index.ts';
import { bothSides, effectiveValuesIn, type Side } from './compare-pair.ts';
import { isLoopbackHost } from './host.ts';
import { valueAt } from './parse-yaml.ts';
import { profileKeysOf } from './sections.ts';

type HostToChange = Readonly<{ key: string; where: string; text: string }>;

export type HostsToChange = Readonly<{
  /** False while the addresses between the two servers are all on one machine. */
  isForTwoMachines: boolean;
  hosts: readonly HostToChange[];
}>;

/** Rejects with `InvalidProfileError` if a file is missing. */
export async function hostsToChange(
  fileOf: (server: ServerName) => string,
  home: string,
): Promise<HostsToChange> {
  const sides = (await bothSides(fileOf, { home, purpose: 'look' })).filter(
    ({ source }) => source.isReadable,
  );
  const between = sides.map(effectiveValuesIn).flatMap((one) => [one['peer.host'], one['backchannel.host']]);
  return { isForTwoMachines: between.some(isOneRemoteHost), hosts: sides.flatMap(hostsIn) };
}

const isOneRemoteHost = (host: unknown): boolean =>
  typeof host === 'string' && !isLoopbackHost(host) && !['', '0.0.0.0', '::'].includes(host);

function hostsIn(side: Side): HostToChange[] {
  const { source, server } = side;
  const other = otherServer(server);
  const values: Readonly<Record<string, unknown>> = Object.fromEntries(
    profileKeysOf(source.values).map(({ key, path, option }) => [
      key,
      valueAt(source.values, path) ?? option.default,
    ]),
  );
  const wanted: Readonly<Record<string, string>> = {
    'peer.host': `the address of the ${other}`,
    'peer.clientHost': `the address of the ${other} for clients, or "" if that is peer.host`,
    'backchannel.host': `the address of the ${server}, so that the ${other} can reach it`,
    'gateway.host': 'the address of the machine with the lock',
    ...Object.fromEntries(
      closedListeners(values).map((key) => [key, '0.0.0.0, so that clients on other machines can connect']),
    ),
    'admin.host': `the address of the ${server}, so that commands on the ${other} can reach it`,
    'web.host': `the address of the ${server}, if browsers on other machines need the web console`,
  };
  const change = (key: string, value: unknown, use: string): HostToChange => ({
    key,
    where: source.where(key.split('.'), 'value'),
    text: `${key} is ${String(value)}. Use ${use}`,
  });
  // A proxy on the same machine can pass browsers on.
  const isWebMeant = values['web.port'] === 0 || values['web.address'] !== '';
  const hosts = Object.entries(wanted)
    .filter(([key]) => isLoopbackHost(values[key]) && !(key === 'web.host' && isWebMeant))
    .map(([key, use]) => change(key, values[key], use));
  const { 'lock.kind': kind, 'lock.file': file, 'lock.at': at } = values;
  if (kind === 'share' && typeof file === 'string' && file !== '' && !isAbsolute(file))
    hosts.push(change('lock.file', file, 'the full path of a file on the share that both machines mount'));
  if (kind === 'witness' && typeof at === 'string' && isLoopbackHost(at.replace(/^\[|\]?:\d+$/g, '')))
    hosts.push(change('lock.at', at, 'the address of the witness on a third machine'));
  return hosts;
}

/** Returns the host keys of the listeners for each protocol that no other machine can use. */
function closedListeners(values: Readonly<Record<string, unknown>>): string[] {
  const listeners = Object.keys(values).flatMap((key) => {
    const [, name] = /^(listeners\..+)\.host$/.exec(key) ?? [];
    if (name === undefined || values[`${name}.enabled`] === false) return [];
    const kind = values[`${name}.kind`] ?? name.slice('listeners.'.length);
    return [{ key, protocol: (typeof kind === 'string' ? protocolOfKind(kind) : undefined) ?? 'mqtt' }];
  });
  const open = listeners.filter(({ key }) => !isLoopbackHost(values[key]));
  return listeners
    .filter(({ protocol }) => !open.some((one) => one.protocol === protocol))
    .map(({ key }) => key);
}
