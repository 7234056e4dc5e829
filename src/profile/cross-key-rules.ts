/** Checks the rules that concern several keys of a profile: timing, secrets, hosts, ports and web addresses. */
import { isIP } from 'node:net';
import { checkPairOptions, type PairOptions } from '../core/pair/options.ts';
import { profileErrors, type ProfileIssue } from './errors.ts';
import { isLoopbackHost, listenHostIssue, parseNetwork, parseWebAddress } from './host.ts';
import { schemaOf } from './schema-of-options.ts';
import { isOption, profileKeysOf, profileOptions, type ProfileKey } from './sections.ts';
import { type ProfileSource } from './source.ts';
import { isRecord, valueAt } from './parse-yaml.ts';
import { foundText, profileIssue } from './issue.ts';
import { nodeAt } from './key-tree.ts';

/**
 * Used in the shipped profiles, so that they work without changes. Rejected for a pair that other machines
 * can reach.
 */
export const SHIPPED_SECRET = 'shipped-with-lockstep-change-me';

/** Shorter secrets can be found within minutes by trying them all. */
const SECRET_LENGTH_MIN = 6;

export const crossKeyIssues = (source: ProfileSource): ProfileIssue[] =>
  [timingIssues, secretIssues, hostIssues, portIssues, webAddressIssues, proxyIssues].flatMap((check) =>
    check(source),
  );

function timingIssues(source: ProfileSource): ProfileIssue[] {
  const given = source.values['timing'];
  // Unknown keys have been reported already. They must not prevent the check of the known ones.
  const known = isRecord(given)
    ? Object.entries(given).filter(([name]) => name in profileOptions.timing)
    : [];
  const timing = schemaOf(profileOptions.timing).safeParse(Object.fromEntries(known));
  if (!timing.success) return [];
  // The schema and `PairOptions` are made from the same options.
  const values = timing.data as PairOptions;
  return checkPairOptions(values).map(({ key, wanted }) =>
    profileIssue(
      source.where(['timing', key], 'value'),
      'LS_PROFILE_VALUE',
      profileErrors.LS_PROFILE_VALUE(`timing.${key}`, String(values[key]), wanted),
      `timing.${key}`,
    ),
  );
}

function secretIssues(source: ProfileSource): ProfileIssue[] {
  const url = valueAt(source.values, ['enterprise', 'primaryUrl']);
  const hosts = [
    ...[
      ['peer', 'host'],
      ['backchannel', 'host'],
      ['admin', 'host'],
    ].map((host) => valueAt(source.values, host)),
    typeof url === 'string' ? /^https?:\/\/([^/:]+)/.exec(url)?.[1] : undefined,
  ];
  if (hosts.every((host) => host === undefined || isLoopbackHost(host))) return [];
  return ['pair.secret', 'pair.otherSecret', 'enterprise.secret'].flatMap((key) => {
    const path = key.split('.');
    const secret = valueAt(source.values, path);
    if (typeof secret !== 'string' || secret === '' || source.reportedKeys.has(key)) return [];
    const isShort = secret.length < SECRET_LENGTH_MIN;
    if (secret !== SHIPPED_SECRET && !isShort) return [];
    const text = profileErrors.LS_PROFILE_SECRET(key, isShort ? secret.length : null);
    return [profileIssue(source.where(path, 'value'), 'LS_PROFILE_SECRET', text, key)];
  });
}

function webAddressIssues(source: ProfileSource): ProfileIssue[] {
  return ['web.address', 'peer.webAddress'].flatMap((key) => {
    const path = key.split('.');
    const address = valueAt(source.values, path);
    try {
      if (typeof address === 'string' && address !== '') parseWebAddress(address, 1);
      return [];
    } catch {
      const wanted =
        'a host and its port, for example localhost:8380, or an https:// address, which may have a path';
      const text = profileErrors.LS_PROFILE_VALUE(key, JSON.stringify(address), wanted);
      return [profileIssue(source.where(path, 'value'), 'LS_PROFILE_VALUE', text, key)];
    }
  });
}

function proxyIssues(source: ProfileSource): ProfileIssue[] {
  const path = ['web', 'proxies'];
  return [valueAt(source.values, path)].flat().flatMap((proxy) => {
    if (typeof proxy !== 'string' || parseNetwork(proxy) !== null) return [];
    const wanted = 'an IP address or a network, for example 10.0.0.5 or 10.0.0.0/24';
    const text = profileErrors.LS_PROFILE_VALUE('web.proxies', foundText(proxy), wanted);
    return [profileIssue(source.where(path, 'value'), 'LS_PROFILE_VALUE', text, 'web.proxies')];
  });
}

/** Checks the form of the hosts on which the server listens. */
function hostIssues(source: ProfileSource): ProfileIssue[] {
  return profileKeysOf(source.values).flatMap(({ key, path }) => {
    const [section = ''] = path;
    if (path.at(-1) !== 'host' || !['listeners', 'backchannel', 'admin', 'web'].includes(section)) return [];
    const host = valueAt(source.values, path);
    const wanted = typeof host === 'string' && !source.reportedKeys.has(key) ? listenHostIssue(host) : null;
    if (wanted === null) return [];
    const text = profileErrors.LS_PROFILE_VALUE(key, foundText(host), wanted);
    // A server starts without its web console, and without a listener that is disabled.
    const isWarning = section === 'web' || (section === 'listeners' && !isEnabled(source, path.slice(0, -1)));
    return [{ ...profileIssue(source.where(path, 'value'), 'LS_PROFILE_VALUE', text, key), isWarning }];
  });
}

/** Checks that no two listeners share an address and port. Disabled ones are ignored. */
function portIssues(source: ProfileSource): ProfileIssue[] {
  const own = profileKeysOf(source.values).filter(
    ({ path, key }) =>
      (path[0] === 'listeners' && path.at(-1) === 'port' && isEnabled(source, path.slice(0, -1))) ||
      ['backchannel.port', 'admin.port'].includes(key) ||
      // The default port never prevents a start: if it is taken, the server runs without a web console.
      (key === 'web.port' && (valueAt(source.values, path) ?? 0) !== 0),
  );
  const hostOf = ({ path }: ProfileKey): unknown => {
    const host = [...path.slice(0, -1), 'host'];
    const node = nodeAt(host);
    return valueAt(source.values, host) ?? (node !== null && isOption(node) ? node.default : null);
  };
  return own.flatMap((leaf, n) => {
    const given = valueAt(source.values, leaf.path);
    const port = given ?? leaf.option.default;
    const other = own
      .slice(0, n)
      .find(
        (one) =>
          (valueAt(source.values, one.path) ?? one.option.default) === port &&
          hostsMayOverlap(hostOf(one), hostOf(leaf)),
      );
    if (other === undefined) return [];
    // If only one of the two ports is in the profile, report that one.
    const [wrong, right] = given === undefined ? [other, leaf] : [leaf, other];
    const wanted = `a different port, because ${right.key} uses this one`;
    const text = profileErrors.LS_PROFILE_VALUE(wrong.key, foundText(port), wanted);
    return [profileIssue(source.where(wrong.path, 'value'), 'LS_PROFILE_VALUE', text, wrong.key)];
  });
}

/**
 * Returns true unless the two addresses are certainly different: both are numeric, and neither stands for all
 * addresses.
 */
export function hostsMayOverlap(one: unknown, other: unknown): boolean {
  const isSingle = (host: unknown): boolean =>
    typeof host === 'string' && isIP(host) !== 0 && host !== '0.0.0.0' && host !== '::';
  return one === other || !isSingle(one) || !isSingle(other);
}

function isEnabled(source: ProfileSource, listener: readonly string[]): boolean {
  const path = [...listener, 'enabled'];
  const node = nodeAt(path);
  return (valueAt(source.values, path) ?? (node !== null && isOption(node) && node.default)) === true;
}
