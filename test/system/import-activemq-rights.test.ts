/**
 * For generated users, groups, entries and names, Debian's ActiveMQ and the imported pair allow the same. `RIGHTS=17` runs only
 * that seed.
 *
 * @module-tag integration
 */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  authorizationXml,
  brokerXml,
  connectorsXml,
  PROPERTIES_MODULE,
  virtualXml,
  writeConf,
  type ConfFiles,
} from '../support/activemq-conf.ts';
import { freePorts } from '../support/free-ports.ts';
import { importedPair, withActiveMq } from '../support/processes/imported-pair.ts';

const USERS = ['ann', 'bob', 'cy', 'shop'];
/** A pair can't tell `desk` from `Desk`. One group has the name of a user. */
const GROUPS = ['shop', 'desk', 'Desk', 'Order Desk', 'guests'];
const SHORT_SEEDS = 1;
const LONG_SEEDS = 40;

const dotted = (segments: readonly string[], maxLength: number) =>
  fc.array(fc.constantFrom(...segments), { minLength: 1, maxLength }).map((parts) => parts.join('.'));
const kind = fc.constantFrom('queue', 'topic');
const pattern = fc.oneof(
  { weight: 4, arbitrary: dotted(['a', 'b', '*', '*', 'A'], 3) },
  { weight: 4, arbitrary: dotted(['a', 'b', '*', 'a/b', 'DLQ', 'Consumer'], 2).map((start) => `${start}.>`) },
  { weight: 1, arbitrary: dotted(['a', '*', '>', '>'], 3) },
);
const listOf = (names: readonly string[]) =>
  fc
    .tuple(fc.subarray([...names], { maxLength: 2 }), fc.constantFrom(',', ',', ', '))
    .map(([some, comma]) => some.join(comma));
const holders = fc.oneof(
  { weight: 12, arbitrary: listOf([...GROUPS, 'ann']) },
  { weight: 1, arbitrary: fc.constant('*') },
);
const manyHolders = fc.oneof(fc.subarray(GROUPS, { minLength: 2 }).map(String), holders, fc.constant('*'));

const site = fc.record({
  allowsAnonymous: fc.boolean(),
  groupsOfUsers: fc.tuple(...USERS.map(() => listOf(GROUPS))),
  usersOfGroups: fc.tuple(...GROUPS.map(() => listOf(USERS))),
  entries: fc.array(
    fc.record({
      kind,
      patterns: fc.array(pattern, { minLength: 1, maxLength: 2 }),
      read: holders,
      write: holders,
      admin: fc.oneof(holders, fc.constant('*')),
      isForUsers: fc.constantFrom(false, false, false, false, true),
    }),
    { minLength: 10, maxLength: 16 },
  ),
  temporary: fc.option(fc.record({ read: manyHolders, write: manyHolders, admin: manyHolders }), { freq: 4 }),
  isForwardOnly: fc.boolean(),
  readsEverything: fc.constantFrom('', '', 'Order Desk'),
  names: fc.uniqueArray(
    fc.tuple(kind, dotted(['a', 'a', 'b', 'b', 'A', 'ab', 'a/b'], 4)).map((parts) => parts.join('://')),
    { minLength: 40, maxLength: 40 },
  ),
});
type Site = typeof site extends fc.Arbitrary<infer T> ? T : never;

const SPECIAL_NAMES = [
  'queue://DLQ.a',
  'queue://DLQ.b.a',
  'queue://ActiveMQ.DLQ',
  'queue://Consumer.a.VirtualTopic.b',
  'topic://VirtualTopic.b',
];

function confOf(
  {
    allowsAnonymous,
    groupsOfUsers,
    usersOfGroups,
    entries,
    readsEverything,
    temporary,
    isForwardOnly,
    names,
  }: Site,
  usesJaas: boolean,
  port: number,
): ConfFiles {
  const users = USERS.map(
    (name, n) =>
      `<authenticationUser username="${name}" password="${name}-password" groups="${groupsOfUsers[n]}"/>`,
  );
  const logins = usesJaas
    ? '<jaasAuthenticationPlugin configuration="site"/>'
    : `<simpleAuthenticationPlugin anonymousAccessAllowed="${allowsAnonymous}" anonymousGroup="guests"><users>${users.join('\n')}</users></simpleAuthenticationPlugin>`;
  const lines = entries.map(
    (one) =>
      `<authorizationEntry ${one.kind}="${one.patterns.join()}" read="${one.read}" write="${one.write}" admin="${one.admin}" ${one.isForUsers ? 'groupClass="org.apache.activemq.jaas.UserPrincipal"' : ''}/>\n`,
  );
  const forTemporary =
    temporary === null
      ? ''
      : `<tempDestinationAuthorizationEntry><tempDestinationAuthorizationEntry read="${temporary.read}" write="${temporary.write}" admin="${temporary.admin}"/></tempDestinationAuthorizationEntry>`;
  const declared = names
    .filter((name, n) => name.startsWith('topic') && n % 3 === 0)
    .map((name) => `<topic physicalName="${name.slice('topic://'.length)}"/>`);
  const composite = virtualXml(
    `<virtualTopic name="VirtualTopic.>"/><compositeTopic name="composite" forwardOnly="${isForwardOnly}"><forwardTo><queue physicalName="target"/></forwardTo></compositeTopic>`,
  );
  const map = authorizationXml(
    `<authorizationEntry queue="b.>" admin="*"/><authorizationEntry topic="composite" read="*" write="*" admin="*"/>\n${lines.join('')}`,
    `<defaultEntry><authorizationEntry read="${readsEverything}"/></defaultEntry>${forTemporary}`,
  );
  const guest = 'org.apache.activemq.jaas.GuestLoginModule sufficient credentialsInvalidate=true;';
  return {
    'activemq.xml': brokerXml(
      `${composite}<destinations><queue physicalName="target"/>${declared.join('')}</destinations><plugins>${logins}${map}</plugins>${connectorsXml(`tcp://127.0.0.1:${port}`)}`,
      'persistent="false" useJmx="false" advisorySupport="false"',
    ),
    'login.config': `site { ${PROPERTIES_MODULE} ${allowsAnonymous ? guest : ''} };`,
    'users.properties': USERS.map((name) => `${name}=${name}-password\n`).join(''),
    'groups.properties': GROUPS.map((group, n) => `${group.replace(' ', '\\ ')}=${usersOfGroups[n]}\n`).join(
      '',
    ),
  };
}

const { RIGHTS } = process.env;
const seeds = RIGHTS === undefined ? Array.from({ length: LONG_SEEDS }, (_, n) => n + 1) : [Number(RIGHTS)];

for (const [n, seed] of seeds.entries())
  test(
    `ActiveMQ and the imported pair allow the same with seed ${seed}`,
    { tags: n < SHORT_SEEDS ? [] : ['long'] },
    async () => {
      const [generated] = (await fc.sample(site, { seed, numRuns: 1, unbiased: true })) as [Site];
      const [oldPort, names] = [await freePorts(1), [...generated.names, ...SPECIAL_NAMES]];
      const files = confOf(generated, seed % 2 === 0, oldPort);
      const conf = await writeConf(files);
      const program = withActiveMq('ActiveMqRights', conf, names);
      const { port } = await importedPair(conf, 'openwire');
      const allowedAt = async (at: number): Promise<string[]> => {
        const allowed: string[] = [];
        for (const login of [
          '',
          ' ann wrong',
          ' nobody wrong',
          ...USERS.map((name) => ` ${name} ${name}-password`),
        ]) {
          const [line, from] = [`tcp://127.0.0.1:${at}${login}`, program.lines.length];
          program.writeLine(line);
          await program.waitForLine(`done ${line}.`);
          allowed.push(...program.lines.slice(from, -1).map((action) => `${login}: ${action}`));
        }
        return allowed;
      };
      const theirs = await allowedAt(oldPort);
      expect(await allowedAt(port), Object.values(files).join('\n')).toEqual(theirs);
      expect(theirs.length).toBeGreaterThan(USERS.length + 1);
      expect(theirs.length).toBeLessThan(2 * names.length * USERS.length);
    },
  );
