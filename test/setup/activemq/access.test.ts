/** What ActiveMQ's logins and authorization entries become. Source: docs/setup/from-activemq.md. */
import { expect, test } from 'vitest';
import { accessText, parseAccessFile } from '../../../src/setup/index.ts';
import {
  authorizationXml,
  CERTIFICATE_MODULE,
  connectorsXml,
  PROPERTIES_MODULE,
  virtualXml,
} from '../../support/activemq-conf.ts';
import { imported } from './imported.ts';

const SIMPLE = `<simpleAuthenticationPlugin anonymousAccessAllowed="true" anonymousGroup="shop"><users>
  <authenticationUser username="ann" password="Winter #1" groups="shop, Desk"/>
  <authenticationUser username="anonymous" password="0123" groups="desk"/></users></simpleAuthenticationPlugin>`;
const GUEST = 'org.apache.activemq.jaas.GuestLoginModule sufficient credentialsInvalidate=true;';
const DENIED = ['deny * both #', 'deny * both queues#*', 'deny * both $temp/#'];

const withEntries = (entries: string, more = '') =>
  imported(`<plugins>${SIMPLE}${authorizationXml(entries, more)}</plugins>`);
const withJaas = (modules: string, plugin = 'jaasAuthenticationPlugin') =>
  imported(
    `<plugins><${plugin}/>${authorizationXml('<authorizationEntry topic="a" read="guests,shop" admin="*"/>')}</plugins>${connectorsXml('tcp://0.0.0.0:1')}`,
    '',
    {
      'login.config': `activemq-domain { ${modules} }; activemq-ssl-domain { ${CERTIFICATE_MODULE} };`,
      'users.properties': 'ann=first\nbob=second',
      'subjects.properties': 'press=CN=press, O=Example\nany=/CN=.*/\nodd=press',
      'groups.properties': 'shop=ann,press, bob',
    },
  );

test('entries become rules for groups, and for users where a pair would confuse two groups', async () => {
  const { rules, access, sections } = await withEntries(
    `<authorizationEntry queue="orders.>" read="shop" write="shop,Desk" admin="*"/>
     <authorizationEntry topic="prices.*.a/b,ActiveMQ.Advisory.>" read="*" admin="*"/>`,
    '<defaultEntry><authorizationEntry write="desk"/></defaultEntry>',
  );
  expect(rules).toEqual([
    'allow --group shop both activemq-queues#orders.>',
    'allow anonymous-2 both activemq-queues#orders.>',
    'allow ann publish activemq-queues#orders.>',
    'allow * both activemq-admin#orders.>',
    'allow * subscribe prices/+/a.b',
    'allow anonymous publish activemq-queues#>',
    'allow anonymous publish prices/+/a.b',
  ]);
  expect(sections['access']).toMatchObject({
    anonymous: 'allow',
    anonymousName: 'anonymous-2',
    withoutRules: 'deny',
  });
  expect(access.members).toEqual([{ name: 'ann', group: 'shop' }]);
  expect(parseAccessFile('', accessText(access, []))).toEqual(access);
});

test.each([
  'topic="$queue.>"',
  'topic="a.#"',
  'topic="a.+"',
  'queue="%u.>"',
  'queue="orders*"',
  'queue="${absent}"',
  'queue="a" groupClass="my.Role"',
])('an entry with %s allows nothing, and the pair is not left without rules', async (attributes) => {
  const { rules, rights } = await withEntries(`<authorizationEntry ${attributes} read="shop"/>`);
  expect([rules, rights]).toEqual([['deny * both #'], expect.stringContaining('it allows nothing')]);
});

test('creating a queue needs a rule, and a topic is denied to those who could not create it', async () => {
  const entries = ['queue', 'topic'].map(
    (kind) =>
      `<authorizationEntry ${kind}="a.b" read="shop" write="desk"/><authorizationEntry ${kind}="a.>" admin="shop"/>`,
  );
  const { rules, rights, sections } = await withEntries(entries.join(''));
  expect(rights).toContain('without admin, desk could use only the topics that existed');
  expect(rules.filter((rule) => rule.endsWith(' a/b'))).toEqual([
    'allow --group shop subscribe a/b',
    'allow anonymous-2 subscribe a/b',
  ]);
  expect(rules).toContain('allow --group shop both activemq-admin#a.>');
  expect(sections['access']).toMatchObject({ queueAdmin: 'rule' });
});

test.each([
  ['<plugins><bean class="my.Guard"/></plugins>', ''],
  [
    '<plugins><authorizationPlugin><map><cachedLDAPAuthorizationMap/></map></authorizationPlugin></plugins>',
    '',
  ],
  ['<property name="plugins"/>', ''],
  ['', 'messageAuthorizationPolicy="#guard"'],
])('all access is denied for %s%s', async (inside, attributes) => {
  const { rules, sections, rights } = await imported(inside, attributes);
  expect([rules, sections['access']?.['anonymous']]).toEqual([DENIED, 'deny']);
  expect(rights).toContain('may control access');
});

test('no client reads a composite destination that only forwarded', async () => {
  const composites = virtualXml(
    '<compositeTopic name="a.*"/><compositeTopic name="b" forwardOnly="false"/><compositeQueue name="c"/><compositeQueue name="d.*.>"/>',
  );
  const { rules, rights, access } = await imported(
    `${composites}<plugins>${SIMPLE}${authorizationXml('')}</plugins>`,
  );
  expect(rules).toEqual(['a/+', '$queue/c', 'queues#d.**'].map((filter) => `deny * subscribe ${filter}`));
  expect(parseAccessFile('', accessText(access, []))).toEqual(access);
  expect(rights).toMatch(/consumers of a\.\* got no messages[^]*consumers of c got/);
  expect((await imported(composites)).rules).toEqual([]);
});

test('JAAS gives users, their groups and a guest', async () => {
  const { users, access, rules, differences } = await withJaas(GUEST + PROPERTIES_MODULE);
  expect(users).toEqual({ ann: 'first', bob: 'second' });
  expect(access.members).toEqual([{ name: 'ann', group: 'shop' }]);
  expect(rules).toContain('allow anonymous subscribe a');
  expect(differences).toContain('groups.properties:1: bob is not in the group shop');
});

test('nobody logs in whom a required module would refuse', async () => {
  const guest = await withJaas(PROPERTIES_MODULE.replace('sufficient', 'required') + GUEST);
  expect([Object.keys(guest.users), guest.sections['access']?.['anonymous']]).toEqual([
    ['ann', 'bob'],
    'deny',
  ]);
  const own = await withJaas(`my.Module required; ${PROPERTIES_MODULE}`);
  expect([own.users, own.rights]).toEqual([{}, expect.stringContaining("my.Module can't be imported")]);
  expect((await withJaas('my.Module')).rights).toContain("login.config can't be read (line 1 has an error)");
});

test('certificate users keep their whole subject', async () => {
  const { users, sections, rights } = await withJaas(PROPERTIES_MODULE, 'jaasDualAuthenticationPlugin');
  expect(users).toMatchObject({ ann: 'first', press: null });
  expect(sections['access']).toMatchObject({ certificateNames: 'known' });
  expect(sections['access']?.['certificateUsers']).toEqual({ press: { subjects: ['CN=press, O=Example'] } });
  expect(rights).toMatch(/:2: any can't log in, because its subject is a regular[^]*:3: odd can't log in/);
});

const ldap = (url: string): string =>
  `org.apache.activemq.jaas.LDAPLoginModule required connectionURL="${url}" connectionUsername="cn=mq,dc=example" connectionPassword=hunter2
   userBase="ou=people,dc=example" userSearchMatching="(&(objectClass=person)(uid={0}))" roleBase="ou=groups,dc=example" roleName=cn roleSearchMatching="(member={0})";`;

test('an LDAP module becomes the section ldap, with its password in a file', async () => {
  const { sections, files, rules, report } = await withJaas(ldap('ldaps://one.example ldaps://two.example'));
  expect(sections['ldap']).toEqual({
    servers: ['ldaps://one.example', 'ldaps://two.example'],
    kind: 'ldap',
    bindDn: 'cn=mq,dc=example',
    passwordFile: '/new/ldap-password',
    base: 'ou=people,dc=example',
    nameAttribute: 'uid',
    userFilter: '(&(objectClass=person)(uid=*))',
    groupBase: 'ou=groups,dc=example',
    groups: 'direct',
    scope: 'one',
    groupScope: 'one',
    loginsWithoutTls: 'allow',
  });
  expect(files).toEqual([{ path: '/new/ldap-password', text: 'hunter2\n' }]);
  expect(rules).toContain('allow --group shop subscribe a');
  expect(report.whole).not.toContain('hunter2');
  const filtered = await withJaas(
    ldap('ldaps://one.example').replace('(member={0})', '(&(member={0})(o=mq))'),
  );
  expect([filtered.sections['ldap']?.['groups'], filtered.rights]).toEqual([
    'none',
    expect.stringContaining('accounts have no groups yet'),
  ]);
  const broken = await withJaas(ldap('HOST'));
  expect([broken.sections['ldap'], broken.rights]).toEqual([
    undefined,
    expect.stringContaining('not translated: ldap.servers'),
  ]);
});
