/** ActiveMQ's files as people save them, and their placeholders. Source: docs/setup/from-activemq.md. */
import { expect, test } from 'vitest';
import { brokerXml, connectorsXml, PROPERTIES_MODULE } from '../../support/activemq-conf.ts';
import { importedFiles } from './imported.ts';

const usersXml = (users: string): string =>
  `<plugins><simpleAuthenticationPlugin><users>${users}</users></simpleAuthenticationPlugin></plugins>`;
const XML = brokerXml(
  `${usersXml('<authenticationUser username="jürgen" password="größe &amp; mehr" groups="a"/>')}\n<odd/>`,
);
const declared = (encoding: string): string => `<?xml version="1.0" encoding="${encoding}"?>${XML}`;
const utf16 = (text: string): Buffer => Buffer.from(`\ufeff${text}`, 'utf16le');
const configurer = (name: string): string =>
  `<bean class="org.springframework.beans.factory.config.PropertyPlaceholderConfigurer"><property name="locations"><list><value>file:\${activemq.conf}/${name}</value></list></property></bean>`;

test.each(
  Object.entries({
    'a byte order mark': `\ufeff${declared('UTF-8')}`,
    CRLF: XML.replaceAll('\n', '\r\n'),
    'UTF-16': utf16(declared('UTF-16')),
    'UTF-16 with the high byte first': utf16(XML).swap16(),
    'declared Latin-1': Buffer.from(declared('ISO-8859-1'), 'latin1'),
    'Latin-1 that is declared as UTF-8': Buffer.from(declared('UTF-8'), 'latin1'),
    'namespace prefixes': XML.replace(/<(\/?)(?!beans)(?=\w)/g, '<$1amq:').replace(
      'xmlns="http://act',
      'xmlns:amq="http://act',
    ),
    comments: XML.replace('<users>', '<users><!-- <authenticationUser username="old" password="x"/> -->'),
    'single quotes': XML.replaceAll('"', "'"),
    'a DOCTYPE': `<!DOCTYPE beans SYSTEM "beans.dtd" [<!ENTITY more SYSTEM "more.xml">]>${XML}`,
  }),
)('activemq.xml with %s has the same users and lines', async (_, content) => {
  const { users, unknown } = await importedFiles({ 'activemq.xml': content });
  expect(users).toEqual({ jürgen: 'größe & mehr' });
  expect(unknown).toMatch(/^.*\n {2}activemq.xml:4: odd: .*$/);
});

test.each([
  [
    'an entity from a file',
    `<!DOCTYPE beans [<!ENTITY more SYSTEM "more.xml">]>${brokerXml('&more;')}`,
    /uses the entity &more;/,
  ],
  [
    'an entity in a value',
    `<!DOCTYPE beans [<!ENTITY a "x">]>${brokerXml('<odd a="&a;"/>')}`,
    /line 3 uses the entity &a;/,
  ],
  [
    'a password without quotes',
    brokerXml('<authenticationUser password=hunter2 />'),
    /line 3 is not valid XML: attribute$/,
  ],
  ['an open element', brokerXml('<plugins>'), /line \d is not valid XML/],
  ['nothing in it', '', /line 1 is not valid XML/],
  ['no broker', '<configuration/>', /has no element broker/],
])('a file with %s is refused', async (_, content, message) => {
  await expect(importedFiles({ 'activemq.xml': content, 'more.xml': '<odd/>' })).rejects.toMatchObject({
    code: 'LS_SETUP_ACTIVEMQ',
    message: expect.stringMatching(message),
  });
});

const USERS =
  '# a comment\n! another\nann = first\\\n    half\nbob:a\\=b\\\\\nc\\ d \\u00e9\njürgen=größe\nann2\n';

test.each(
  Object.entries({
    'UTF-8': USERS,
    'a byte order mark and CRLF': `\ufeff${USERS.replaceAll('\n', '\r\n')}`,
    'UTF-16': utf16(USERS),
    'Latin-1': Buffer.from(USERS, 'latin1'),
  }),
)('users.properties in %s has the same users', async (_, content) => {
  const { users, rights } = await importedFiles({
    'activemq.xml': brokerXml('<plugins><jaasAuthenticationPlugin configuration="activemq"/></plugins>'),
    'login.config': `\ufeff/* a; comment */\r\nactivemq { // another\r\n${PROPERTIES_MODULE}\r\n};`,
    'users.properties': content,
    'groups.properties': '',
  });
  expect(users).toEqual({ ann: 'firsthalf', bob: 'a=b\\', 'c d': 'é', jürgen: 'größe' });
  expect(rights).toMatch(
    /users.properties:7: the line of jürgen .*\n {2}users.properties:8: ann2 was left out/,
  );
});

test('placeholders come from files, options of Java, the environment and defaults, and the others are named', async () => {
  const users = ['${nested}', '${option}', '${VARIABLE}', '${absent:fourth}', '${absent}', '${loop}'].map(
    (password, n) => `<authenticationUser username="u${n}" password="${password}"/>`,
  );
  const found = await importedFiles(
    {
      'activemq.xml': brokerXml(
        `${usersXml(users.join(''))}\n${connectorsXml('tcp://0.0.0.0:${port}', 'stomp://0.0.0.0:${other}')}`,
        '',
        configurer('a.properties'),
      ),
      'a.properties': 'port=7000\nnested=fir${end}\nend=st\nloop=${loop}${loop}',
    },
    { ACTIVEMQ_OPTS: '-Xmx1g -Doption=second', VARIABLE: 'third' },
  );
  expect(found.users).toEqual({ u0: 'first', u1: 'second', u2: 'third', u3: 'fourth' });
  expect(found.enabled).toMatchObject({ openwire: { port: 7000 }, stomp: { port: 61613 } });
  expect(found.unknown).toMatch(
    /:3: \$\{absent\} has no value[^]*:3: \$\{loop\}[^]*:5: \$\{other\} has no value/,
  );
  expect(found.rights).toContain('u4 was left out');
});

test('an encrypted value needs its password', async () => {
  const files = {
    'activemq.xml': brokerXml(
      usersXml('<authenticationUser username="ann" password="${secret}"/>'),
      '',
      configurer('a.properties'),
    ),
    'a.properties': 'secret=ENC(oPYlLoumOfhy4JRkRTpSY0vH6QLSK11W)',
  };
  expect((await importedFiles(files, { ACTIVEMQ_ENCRYPTION_PASSWORD: 'master' })).users).toEqual({
    ann: 'her password',
  });
  const { users, unknown } = await importedFiles(files, { ACTIVEMQ_ENCRYPTION_PASSWORD: 'wrong' });
  expect([users, unknown]).toEqual([{}, expect.stringContaining('${secret} is encrypted')]);
});

// Made with Jasypt 1.9.3.
test.each([
  ['PBEWithMD5AndDES', 'ivGenerator', 'pp+LIoasrcwVF5ZnIXJIG+IsuEPO84HqZZlcelNvUUo='],
  // Made with the JDK alone.
  ['PBEWithSHA1AndDESede', 'other', 'CQL/BAUGB8gjQVRbTBUstWcRN+nSIo//'],
  ['PBEWithMD5AndTripleDES', 'other', 'RyRBtYDj/EzuSogsZ3bbeClgjhISvG7O'],
  [
    'PBEWITHHMACSHA512ANDAES_256',
    'ivGenerator',
    '6AG6n0y6dA/RXkorh3gWvI/xCjlMG/+psDZmZn7IBCIDatysnL//GuCz+yBNP8JJ',
  ],
  [
    'PBEWithHmacSHA256AndAES_128',
    'ivGenerator',
    'XVcyw+I+ZFlNNRsX9qEFnr1CsouSfhff5aF8kjCDbIs+3ypXUpvl1+jJT6rp/YTt',
  ],
])('a value is decrypted with %s and the property %s', async (algorithm, property, value) => {
  const encryptor = `<bean class="org.jasypt.encryption.pbe.StandardPBEStringEncryptor"><property name="password" value="master"/>
    <property name="algorithm" value="${algorithm}"/><property name="${property}"/></bean>`;
  const { users } = await importedFiles({
    'activemq.xml': brokerXml(
      usersXml('<authenticationUser username="ann" password="${secret}"/>'),
      '',
      encryptor + configurer('a.properties'),
    ),
    'a.properties': `secret=ENC(${value})`,
  });
  expect(users).toEqual({ ann: 'her password' });
});

test('imported files are read once, and one that is missing is a possible loss', async () => {
  const { losses, report, enabled } = await importedFiles({
    'activemq.xml': `<beans>${['broker', 'jetty', 'absent'].map((name) => `<import resource="${name}.xml"/>`).join('\n')}</beans>`,
    'broker.xml': brokerXml(
      connectorsXml('amqp://0.0.0.0:1234'),
      '',
      '<import resource="activemq.xml"/><camelContext/>',
    ),
  });
  expect(Object.keys(enabled)).toEqual(['amqp']);
  expect(losses).toMatch(/activemq.xml:3: absent.xml can't be read[^]*broker.xml:1: camelContext/);
  expect(report.whole).toContain("activemq.xml:2: import: ActiveMQ's web console");
});

test("a key store that Java's properties name is the site's own, and no default", async () => {
  const { rights } = await importedFiles(
    { 'activemq.xml': brokerXml(connectorsXml('ssl://0.0.0.0:1')) },
    { ACTIVEMQ_SSL_OPTS: '-Djavax.net.ssl.keyStore=/nowhere/b.ks' },
  );
  expect(rights).toContain(': javax.net.ssl.keyStore: it was not converted');
});
