/**
 * The profile of a member, which has only a registry and services. Values that only a broker needs are filled
 * in here, so that the rest of the program can use one form of profile. They are rejected if the file
 * contains them.
 */
import { profileErrors, type ProfileIssue } from './errors.ts';
import type { ProfileSource } from './source.ts';
import { isRecord, valueAt } from './parse-yaml.ts';

const SECTIONS: readonly string[] = ['kind', 'registry', 'services', 'store', 'admin', 'log'];

/** Required by the schema but never used. */
const UNUSED = {
  server: 'primary',
  pair: { name: 'member', secret: 'no-secret-of-any-pair' },
  peer: { host: '127.0.0.1' },
  lock: { file: 'no-share/lock' },
  gateway: { host: '127.0.0.1' },
};

export const isMember = ({ values }: ProfileSource): boolean => values['kind'] === 'member';

/** Returns the addresses in a text like `10.0.0.1:8301, https://10.0.0.2:8301`. */
export const addressesIn = (url: string): Readonly<{ host: string; port: number }>[] =>
  url.split(/[\s,]+/).flatMap((one) => {
    const [, bracketed, plain, port] =
      /^(?:https:\/\/)?(?:\[([^\]]+)\]|([\w.-]+)):(\d{1,5})\/?$/.exec(one) ?? [];
    const host = bracketed ?? plain;
    return host === undefined ? [] : [{ host, port: Number(port) }];
  });

export function memberSource(own: ProfileSource): ProfileSource {
  const { values } = own;
  const known = Object.fromEntries(Object.entries(values).filter(([name]) => SECTIONS.includes(name)));
  const services = isRecord(values['services']) ? values['services'] : {};
  const store = isRecord(values['store']) ? values['store'] : {};
  return {
    ...own,
    values: {
      ...UNUSED,
      ...known,
      store: { path: 'member', ...store },
      services: Object.fromEntries(
        Object.entries(services).map(([name, service]) => [
          name,
          isRecord(service) ? { run: 'one', ...service } : service,
        ]),
      ),
    },
    issues: [...own.issues, ...forbiddenSectionIssues(own), ...memberValueIssues(own, services)],
  };
}

const forbiddenSectionIssues = ({ values, where }: ProfileSource): ProfileIssue[] =>
  Object.keys(values)
    .filter((name) => !SECTIONS.includes(name))
    .map((name) => ({
      where: where([name], 'key'),
      code: 'LS_PROFILE_MEMBER',
      text: profileErrors.LS_PROFILE_MEMBER(name, SECTIONS.join(', ')),
    }));

function memberValueIssues(own: ProfileSource, services: Record<string, unknown>): ProfileIssue[] {
  const at = (...path: string[]): unknown => valueAt(own.values, path);
  const found: (readonly [path: readonly string[], found: string, wanted: string])[] = [];
  if (Object.keys(services).length === 0)
    found.push([['services'], 'none', 'at least one service that this member can run']);
  for (const [name, service] of Object.entries(services))
    if (isRecord(service) && service['run'] === 'active')
      found.push([['services', name, 'run'], 'active', 'one, because a member never accepts clients']);
  if ((at('registry', 'kind') ?? 'pair') === 'pair') {
    const url = at('registry', 'url');
    if (typeof url !== 'string' || addressesIn(url).length === 0)
      found.push([
        ['registry', 'url'],
        'none',
        'the admin ports of both servers of the pair, for example 10.0.0.1:8301, 10.0.0.2:8301',
      ]);
    if (typeof at('registry', 'passwordFile') !== 'string')
      found.push([
        ['registry', 'passwordFile'],
        'none',
        'a file with a token of `lockstep operator token <name> --role member`',
      ]);
  }
  const name = at('registry', 'name');
  if (typeof name === 'string' && !/^[\w.@-]{0,64}$/.test(name))
    found.push([
      ['registry', 'name'],
      JSON.stringify(name),
      'up to 64 letters, digits, dots, dashes, _ and @',
    ]);
  return found.map(([path, what, wanted]) => ({
    where: own.where(path, 'value'),
    code: 'LS_PROFILE_VALUE',
    text: profileErrors.LS_PROFILE_VALUE(path.join('.'), what, wanted),
  }));
}
