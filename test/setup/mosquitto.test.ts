/**
 * What is imported from Mosquitto's files, and the notes about the rest. Source: mosquitto.conf(5),
 * mosquitto_passwd(1).
 */
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ruleArguments } from '../../src/core/access/index.ts';
import {
  parseAccessFile,
  accessText,
  importedProfileText,
  importMosquittoConf,
} from '../../src/setup/index.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

const HASH = '$7$101$FZ4KnkAqcq8nsH2v$Wh0zH8/n8I0YjuNNlofuqgumm39JEiu/SkZbZ2nWSWec3FVFg3RC==';

/** Files by name. `DIR` in them stands for their directory. */
async function taken(files: Readonly<Record<string, string>>) {
  const directory = await scratchDirectory('mosquitto');
  await mkdir(join(directory, 'conf.d'));
  for (const [name, content] of Object.entries(files))
    await writeFile(join(directory, name), content.replaceAll('DIR', directory));
  const found = await importMosquittoConf(join(directory, 'mosquitto.conf'));
  const notes = found.notes.map(({ where, text }) => `${where.replace(`${directory}/`, '')}: ${text}`);
  return { ...found, notes };
}

test('the configuration as Debian ships it is a broker for this machine alone', async () => {
  const conf =
    'pid_file /run/m.pid\npersistence true\nlog_dest file /var/log/m.log\ninclude_dir DIR/conf.d\n';
  expect(await taken({ 'mosquitto.conf': conf })).toEqual({
    listeners: { mqtt: { enabled: true, host: '127.0.0.1', port: 1883 } },
    further: {},
    sections: { access: { anonymous: 'allow' } },
    access: { users: [], rules: [] },
    notes: [],
  });
});

test('listeners, certificates and limits have the meaning that they had, also from conf.d and with line ends of Windows', async () => {
  const { listeners, sections, notes } = await taken({
    'mosquitto.conf': 'include_dir DIR/conf.d\r\nlistener 8883\r\n'.concat(
      'certfile /etc/m/s.crt\r\nkeyfile /etc/m/s.key\r\ncafile /etc/m/ca.crt\r\nrequire_certificate true\r\n',
      'use_identity_as_username true\r\nlistener 9001 localhost\r\nprotocol websockets\r\n',
    ),
    'conf.d/limits.conf':
      'max_packet_size 2097152\nmax_queued_messages 0\npersistent_client_expiration 14d\nsys_interval 30\nretain_available false\nallow_zero_length_clientid false\n',
    'conf.d/limits.conf.bak': 'max_packet_size 1\n',
  });
  expect(notes).toEqual([
    expect.stringMatching(/limits.conf:3: .*sessionExpiryMax, so .* loses its session/),
  ]);
  expect(listeners).toEqual({
    mqtt: { enabled: false },
    mqtts: { enabled: true, host: '::', port: 8883 },
    ws: { enabled: true, host: '127.0.0.1', port: 9001 },
  });
  expect(sections).toEqual({
    tls: {
      certificateFile: '/etc/m/s.crt',
      keyFile: '/etc/m/s.key',
      clientCertificates: 'required',
      clientCaFile: '/etc/m/ca.crt',
    },
    mqtt: {
      packetSizeMax: 2_097_152,
      sessionExpiryMax: 14 * 86_400,
      sysInterval: 30_000,
      retainAvailable: false,
      clientIdRequired: true,
    },
    access: { anonymous: 'deny', certificateNames: 'any' },
  });
});

test('what has no counterpart is said with its line, and nothing that is so anyway', async () => {
  const { notes } = await taken({
    'mosquitto.conf':
      'psk_file /etc/m.psk\nlistener 1883\nlistener 1884\nmount_point lab\nlistener 0 /run/m.sock\nmax_packet_size 20\nconnection away\naddress far:1883\ntopic #\n',
  });
  expect(notes).toEqual([
    'mosquitto.conf:3: listener 1884 was left out: mount_point lab does not end with /',
    'mosquitto.conf:5: listener 0 /run/m.sock was left out: it is not a TCP port',
    'mosquitto.conf:6: max_packet_size 20 became mqtt.packetSizeMax: 64, the closest allowed value',
    'mosquitto.conf:1: psk_file /etc/m.psk has no equivalent',
    'mosquitto.conf:7: the bridge away was not imported; configure it on the broker at the other end, or on a Mosquitto broker next to this pair',
  ]);
});

test('a second listener of a kind, and one with a mount point, get names of their own', async () => {
  const found = await taken({
    'mosquitto.conf':
      'listener 1883\nlistener 1884 10.1.0.1\nmount_point office/\nlistener 8883\ncertfile /a.crt\nkeyfile /a.key\nlistener 8884\ncertfile /b.crt\nkeyfile /b.key\n',
  });
  expect(found.notes).toEqual([]);
  expect(found.further).toEqual({
    port1884: { kind: 'mqtt', host: '10.1.0.1', port: 1884, topicPrefix: 'office/' },
    port8884: {
      kind: 'mqtts',
      host: '::',
      port: 8884,
      certificateFile: '/b.crt',
      keyFile: '/b.key',
    },
  });
  const text = importedProfileText(
    'secondary',
    { server: 'secondary', peer: { host: '127.0.0.1' } },
    found,
    'Mosquitto',
  );
  expect(text).toMatch(/ {2}more:\n {4}port1884:\n {6}kind: mqtt\n {6}host: 10.1.0.1\n {6}port: 1984\n/);
});

test('users and rules: by name, by pattern, denied; rules for clients without a name are for them alone', async () => {
  const { access, sections, notes } = await taken({
    'mosquitto.conf': 'listener 1883\nallow_anonymous true\npassword_file DIR/pw\nacl_file DIR/acl\n',
    pw: `ann:${HASH}\nbob:plain\neve:\n`,
    acl: 'topic read news/#\n\nuser ann\ntopic plant/#\ntopic deny plant/secret\ntopic read two words/#\npattern write up/%u/%c\n',
  });
  expect(access).toEqual({
    users: [{ name: 'ann', password: HASH }],
    rules: [
      { effect: 'allow', who: 'anonymous', action: 'subscribe', filter: 'news/#', clientId: null },
      { effect: 'allow', who: 'ann', action: 'both', filter: 'plant/#', clientId: null },
      { effect: 'deny', who: 'ann', action: 'both', filter: 'plant/secret', clientId: null },
      { effect: 'allow', who: 'ann', action: 'subscribe', filter: 'two words/#', clientId: null },
      { effect: 'allow', who: '*', action: 'publish', filter: 'up/%u/%c', clientId: null },
    ],
  });
  expect(notes).toEqual([
    expect.stringMatching(/^pw:2: the password of bob is not hashed .*lockstep user add/),
    expect.stringMatching(/^pw:3: eve has no password/),
  ]);
  expect(sections['access']).toEqual({
    anonymous: 'allow',
    anonymousName: 'anonymous',
    withoutRules: 'deny',
  });
  expect(parseAccessFile('f', accessText(access, ['A test.']))).toEqual(access);
});

test('an empty list of rules allowed nothing, and still does', async () => {
  const { access } = await taken({ 'mosquitto.conf': 'listener 1883\nacl_file DIR/acl\n', acl: '# later\n' });
  expect(access.rules).toEqual([{ effect: 'deny', who: '*', action: 'both', filter: '#', clientId: null }]);
});

test('the two profiles tell clients of each other, and two servers of one machine get ports of their own', async () => {
  const found = await taken({ 'mosquitto.conf': 'listener 2883\n' });
  const profileOf = (host: string) =>
    importedProfileText('primary', { server: 'primary', peer: { host } }, found, 'Mosquitto');
  expect(profileOf('10.0.0.2')).toMatch(/clientPort: 2883\n[^]*port: 2883\n/);
  expect(profileOf('127.0.0.1')).toMatch(/clientPort: 2983\n[^]*port: 2883\n/);
});

test.each([
  ['', 'loopback'],
  ['listener 1883 127.0.0.1\nallow_anonymous true\n', 'loopback'],
  ['listener 1883 127.0.0.1\nlistener 1884\nallow_anonymous true\n', 'allow'],
  ['listener 1883\n', 'deny'],
])('after %j, access.anonymous is %s', async (conf, value) => {
  const found = await taken({ 'mosquitto.conf': conf });
  const values = { server: 'primary', access: { anonymous: 'allow' } };
  expect(importedProfileText('primary', values, found, 'Mosquitto')).toContain(`anonymous: ${value}`);
});

test('a comment ends a word, a number or a flag, and is a part of a path, as for Mosquitto', async () => {
  const { listeners, sections, notes } = await taken({
    'mosquitto.conf':
      'listener 9001 # browsers\nprotocol websockets # all\nallow_anonymous true # yes\nmax_qos 1 # no 2\nlistener 8883 10.0.0.1 # devices\ncertfile /a#1.crt\nkeyfile /a.key\ncafile /ca.crt\nrequire_certificate true # only\nmax_qos 1\n',
  });
  expect(notes).toEqual([]);
  expect(listeners).toMatchObject({
    ws: { host: '::', port: 9001 },
    mqtts: { host: '10.0.0.1', port: 8883 },
  });
  expect(sections).toMatchObject({
    tls: { certificateFile: '/a#1.crt', clientCertificates: 'required' },
    mqtt: { qosMax: 1 },
    access: { anonymous: 'allow' },
  });
});

test('with settings for each listener the strictest value is taken, and each other one is told', async () => {
  const { sections, access, notes } = await taken({
    'mosquitto.conf':
      'per_listener_settings true\nlistener 1883\npassword_file DIR/pw\nacl_file DIR/acl\nlistener 1884 127.0.0.1\nallow_anonymous true\nmax_connections 5\nlistener 1885\npassword_file DIR/more\nacl_file DIR/wide\n',
    pw: `ann:${HASH}\n`,
    more: `ann: ${HASH.replace('FZ4', 'FZ5')}\nbob : ${HASH}\n`,
    acl: 'user ann\ntopic plant/#\ntopic deny plant/secret\n',
    wide: 'user ann\ntopic plant/#\ntopic office/#\n',
  });
  expect(sections).toEqual({ access: { anonymous: 'deny', withoutRules: 'deny' } });
  expect(access.users.map(({ name }) => name)).toEqual(['ann', 'bob']);
  expect(access.users[0]?.password).toBe(HASH);
  expect(access.rules.map(({ effect, filter }) => `${effect} ${filter}`)).toEqual([
    'allow plant/#',
    'deny plant/secret',
  ]);
  expect(notes).toEqual([
    expect.stringMatching(/^mosquitto\.conf:7: max_connections 5 did not apply to every listener/),
    expect.stringMatching(/^mosquitto\.conf:5: listener 1884 accepted anonymous clients/),
    expect.stringMatching(
      /^mosquitto\.conf:3: the users in this file could connect only to their own listener/,
    ),
    expect.stringMatching(/more: ann is also in an earlier password file/),
    expect.stringMatching(/^mosquitto\.conf:9: the users in this file/),
    expect.stringMatching(/^mosquitto\.conf:10: 1 rule in this file was left out, because it allows more/),
  ]);
});

test('each listener keeps its certificate, and asks only for those of clients where it did so before', async () => {
  const listener = (port: number, more: string): string =>
    `listener ${port}\ncertfile /${port}.crt\nkeyfile /${port}.key\n${more}`;
  const { sections, listeners, further } = await taken({
    'mosquitto.conf': [
      listener(8883, 'cafile /ca.crt\nrequire_certificate true\n'),
      listener(8884, ''),
      listener(8885, 'protocol websockets\n'),
    ].join(''),
  });
  expect(sections['tls']).toMatchObject({ certificateFile: '/8883.crt', clientCertificates: 'required' });
  expect(listeners.wss).toBeUndefined();
  expect(further).toMatchObject({
    port8884: { kind: 'mqtts', certificateFile: '/8884.crt', clientCertificates: 'none' },
    port8885: { kind: 'wss', certificateFile: '/8885.crt', clientCertificates: 'none' },
  });
});

test('a name in a certificate stands for a password only if it did so at every listener that asks for one', async () => {
  const asking = (port: number, more: string): string =>
    `listener ${port}\ncertfile /s.crt\nkeyfile /s.key\ncafile /ca.crt\nrequire_certificate true\n${more}`;
  const named = asking(8883, 'use_identity_as_username true\n');
  const alone = await taken({ 'mosquitto.conf': named });
  expect(alone.sections['access']).toMatchObject({ certificateNames: 'any' });
  const both = await taken({ 'mosquitto.conf': named + asking(8884, '') });
  expect(both.sections['access']).not.toHaveProperty('certificateNames');
  expect(both.notes.join('\n')).toMatch(
    /mosquitto\.conf:1: listener 8883 used the names in client certificates/,
  );
});

test('bind_address is a listener for users only, and one port on several addresses is several listeners', async () => {
  const bound = await taken({ 'mosquitto.conf': 'bind_address 127.0.0.1\n' });
  expect(bound.listeners.mqtt).toEqual({ enabled: true, host: '127.0.0.1', port: 1883 });
  expect(bound.sections['access']).toMatchObject({ anonymous: 'deny' });
  const { further } = await taken({
    'mosquitto.conf': 'listener 1883 10.0.0.1\nlistener 1883 10.0.1.1\nlistener 1883 10.0.2.1\n',
  });
  expect(Object.entries(further).map(([name, { host }]) => [name, host])).toEqual([
    ['port1883', '10.0.1.1'],
    ['port1883-2', '10.0.2.1'],
  ]);
});

test.each([
  [
    'listener 8080\nprotocol http_api\nlistener 1883\n',
    /:1: listener 8080 was left out: Lockstep does not support the protocol http_api/,
  ],
  ['listener 1883\nconnection away\naddress far:1883\nplugin /p.so\n', /:4: plugin \/p\.so controls access/],
  [
    Array.from({ length: 18 }, (_, n) => `listener ${2000 + n}\n`).join(''),
    /:18: listener 2017 was left out: .* 16 /,
  ],
])('%j is told', async (conf, wanted) => {
  const { notes } = await taken({ 'mosquitto.conf': conf });
  expect(notes.join('\n')).toMatch(wanted);
});

test('`user *` gives nobody anything, and a hash that is not known gets no advice that spoils the others', async () => {
  const { access, notes } = await taken({
    'mosquitto.conf': 'listener 1883\npassword_file DIR/pw\nacl_file DIR/acl\n',
    pw: 'ann:$argon2id$v=19$m=12288,t=3,p=1$c29t$K0wn\n',
    acl: 'user ann\ntopic plant/#\nuser *\ntopic #\n',
  });
  expect(access.rules.map(({ who, filter }) => `${who} ${filter}`)).toEqual(['ann plant/#']);
  expect(notes).toEqual([
    expect.stringMatching(/^pw:1: the password of ann is hashed with argon2, .*lockstep user add$/),
    expect.stringMatching(/^acl:3: in Mosquitto, `user \*` is a user of that name/),
  ]);
});

const OPEN = 'listener 1883\nallow_anonymous true\n';
const ACL = 'topic read news/#\nuser ann\ntopic read plant/#\n';

test('an included file has none of the listeners of others, and comes in the order of Mosquitto', async () => {
  const { sections } = await taken({
    'mosquitto.conf': 'per_listener_settings true\ninclude_dir DIR/conf.d\n',
    'conf.d/10.conf': 'listener 1883\npassword_file DIR/pw\n',
    'conf.d/30.conf': 'allow_anonymous true\n',
    pw: `ann:${HASH}\n`,
  });
  expect(sections['access']).toMatchObject({ anonymous: 'deny' });
  const sorted = await taken({
    'mosquitto.conf': 'include_dir DIR/conf.d\n',
    'conf.d/default.conf': OPEN,
    'conf.d/Security.conf': 'allow_anonymous false\n',
  });
  expect(sorted.sections['access']).toMatchObject({ anonymous: 'deny' });
});

test('a listener that kept clients out in a way that a pair does not know is left out, and no other is open in its place', async () => {
  const tls = 'listener 8883\ncertfile /s.crt\nkeyfile /s.key\n';
  for (const conf of [
    'listener 1883\nallow_anonymous true\npsk_hint plant\npsk_file /psk\n',
    `${tls}cafile /ca.crt\nrequire_certificate true\ncrlfile /crl\n`,
    `${tls}capath /cas\nrequire_certificate true\n`,
    `${tls}cafile /ca.crt\nrequire_certificate true\nuse_subject_as_username true\n`,
    'listener 1883\nbind_interface lo\nallow_anonymous true\n',
    'listener 0 /run/m.sock\nallow_anonymous true\n',
    'listener 1883\nmount_point office\nallow_anonymous true\n',
    'per_listener_settings true\nlistener 1883\nallow_anonymous false\n',
  ]) {
    const { listeners, further, notes } = await taken({ 'mosquitto.conf': conf });
    expect([listeners, further], conf).toEqual([{ mqtt: { enabled: false } }, {}]);
    expect(notes.join('\n'), conf).toMatch(/listener .* was left out: [^]*no listener is left/);
  }
});

test.each([
  [
    'a plugin that decides',
    `${OPEN}plugin /usr/lib/mosquitto_dynamic_security.so\n`,
    '',
    ['deny * both #'],
    /dynamic_security.* controls access/,
  ],
  [
    'prefixes of client IDs',
    `${OPEN}clientid_prefixes secure-\n`,
    '',
    ['allow * both # --client-id secure-*'],
    /does not start with secure-/,
  ],
  [
    'user names as client IDs',
    `${OPEN}use_username_as_clientid true\nacl_file DIR/acl\n`,
    'pattern readwrite dev/%c/#\n',
    ['allow * both dev/%u/#'],
    /Mosquitto used the user name as the client ID/,
  ],
  [
    'rules behind a bridge',
    `per_listener_settings true\n${OPEN}connection cloud\naddress far:1883\nacl_file DIR/acl\n`,
    'topic read plant/#\n',
    ['allow anonymous subscribe plant/#'],
    /the bridge cloud/,
  ],
  [
    'a user who is called anonymous',
    `${OPEN}acl_file DIR/acl\n`,
    'topic read news/#\nuser anonymous\ntopic plant/#\n',
    ['allow nameless subscribe news/#', 'allow anonymous both plant/#'],
    /^/,
  ],
  [
    'signs that only a pattern knows, a tab, and a comment behind a rule',
    `${OPEN}acl_file DIR/acl\n`,
    'topic read news/#\ntopic plant/%u\ntopic read\tother\ntopic a/# # all\n',
    ['allow anonymous subscribe news/#'],
    /acl:2: .*only in `pattern`[^]*acl:3: .*does not treat a tab as a space[^]*acl:4: .*the topic filter has a #/,
  ],
])('%s: nobody may do more than before', async (_, conf, acl, wanted, note) => {
  const { access, notes } = await taken({ 'mosquitto.conf': conf, acl });
  expect(access.rules.map((rule) => ruleArguments(rule).join(' '))).toEqual(wanted);
  expect(notes.join('\n')).toMatch(note);
});

test('where no passwords were checked, the names of the rules are users without one', async () => {
  const { access, sections, notes } = await taken({
    'mosquitto.conf': `${OPEN}acl_file DIR/acl\n`,
    acl: ACL,
  });
  expect(access.users).toEqual([{ name: 'ann', password: null }]);
  expect(sections['access']).toEqual({
    anonymous: 'allow',
    anonymousName: 'anonymous',
    passwordless: 'allow',
    withoutRules: 'deny',
  });
  expect(notes.join('\n')).toMatch(/did not check passwords/);
});

test('without passwords and users, a note says that a client with a name gets the rules of anonymous clients', async () => {
  const { access, notes } = await taken({
    'mosquitto.conf': `${OPEN}acl_file DIR/acl\n`,
    acl: 'topic read news/#\npattern write up/%u\n',
  });
  expect([access.users, notes]).toEqual([
    [],
    [expect.stringContaining('gets the rules of anonymous clients')],
  ]);
});

test('of two bounds for one thing the smaller one counts', async () => {
  const { sections } = await taken({
    'mosquitto.conf': 'listener 1883\nmax_packet_size 20000\nmessage_size_limit 0\n',
  });
  expect(sections['mqtt']).toEqual({ packetSizeMax: 20_000 });
});

test('the notes name each user to whom a pattern with %u does not apply', async () => {
  const notesFor = async (acl: string): Promise<string[]> => {
    const users = ['press/a1', 'ann', 'b+b', '$root'].map((name) => `${name}:${HASH}\n`).join('');
    const conf = 'listener 1883\npassword_file DIR/users\nacl_file DIR/acl\n';
    return (await taken({ 'mosquitto.conf': conf, users, acl })).notes;
  };
  expect(await notesFor('pattern readwrite %u/#\n')).toEqual([
    expect.stringMatching(
      /: "press\/a1", "b\+b", "\$root"\. .*: lockstep rule add allow press\/a1 both 'press\/a1\/#'$/,
    ),
  ]);
  expect(await notesFor('pattern read up/%u\n')).toEqual([expect.stringContaining(': "press/a1", "b+b". ')]);
  expect(await notesFor('pattern read up/%c\n')).toEqual([]);
});

test.each([
  ['', undefined],
  ['max_queued_messages 0\nmax_queued_bytes 0', undefined],
  ['max_queued_messages 50\nmax_queued_messages 0', undefined],
  ['max_queued_messages 50', { queueMessagesMax: 50, queueWhenFull: 'dropOldest' }],
  ['max_queued_bytes 2000000', { queueSizeMax: 2_000_000, queueWhenFull: 'dropOldest' }],
])('a session drops messages only if the file has a limit, and a note says so: %j', async (conf, mqtt) => {
  const { sections, notes } = await taken({ 'mosquitto.conf': `${conf}\n` });
  expect(sections['mqtt']).toEqual(mqtt);
  expect(notes.filter((note) => /dropOldest, so .* loses/.test(note))).toHaveLength(
    mqtt === undefined ? 0 : 1,
  );
});
