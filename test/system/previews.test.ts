/**
 * What `lockstep apply` announces is what then happens to real clients. Source: docs/operate/apply.md.
 *
 * @module-tag integration
 */
import { once } from 'node:events';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import mqtt, { type IClientOptions, type MqttClient } from 'mqtt';
import { expect, onTestFinished, test } from 'vitest';
import { parseDocument } from 'yaml';
import { SERVERS, type ServerName } from '../../src/base/index.ts';
import { freePorts } from '../support/free-ports.ts';
import { freshPair } from '../support/processes/traffic.ts';
import { BASE, hasSlapd, passwordOf, Slapd } from '../support/servers/slapd.ts';
import { shippedProfile } from '../support/shipped-profiles.ts';
import { TestAuthority } from '../support/test-authority.ts';

type Values = Readonly<Record<string, unknown>>;

async function site(valuesOf: (name: ServerName) => Values) {
  const pair = await freshPair();
  const directory = join(pair.home, 'profiles');
  const file = (name: ServerName): string => join(directory, name, 'peer.yaml');
  const write = (name: ServerName, text: string, values: Values): Promise<void> => {
    const document = parseDocument(text);
    for (const [key, value] of Object.entries(values)) document.setIn(key.split('.'), value);
    return writeFile(file(name), String(document));
  };
  for (const name of SERVERS) {
    await mkdir(join(directory, name), { recursive: true });
    await write(name, await shippedProfile(name), valuesOf(name));
    pair.hosts[name] = { ...pair.hosts[name], environment: { LOCKSTEP_PROFILE: directory } };
  }
  const { active, passive } = await pair.startBoth();
  const run = async (command: string, ...words: string[]): Promise<string> => {
    const { code, output } = await pair.run(command, active, [...words, '--profile', directory]);
    expect(code, output).toBe(0);
    return output;
  };
  /** Returns the warnings that name clients or counts. After `--dry-run`, the edit is undone. */
  const apply = async (values: Values, flag = '--yes'): Promise<string[]> => {
    const text = await readFile(file(active), 'utf8');
    await write(active, text, values);
    const output = await run('apply', flag);
    if (flag === '--dry-run') await writeFile(file(active), text);
    return output
      .split('\n')
      .flatMap((line) => /^Warning: (?!primary|secondary|The )(.*)/.exec(line)?.[1] ?? []);
  };
  const connect = async (options: IClientOptions): Promise<MqttClient> => {
    const usual = {
      host: '127.0.0.1',
      port: pair.ports[active].mqtt,
      protocol: 'mqtt',
      reconnectPeriod: 0,
    } as const;
    const client = await mqtt.connectAsync({ ...usual, ...options }, undefined, false);
    onTestFinished(() => client.endAsync(true));
    return client.on('error', () => undefined);
  };
  /** The same server is active afterwards. */
  const restart = async (): Promise<void> => {
    for (const name of [passive, active]) {
      pair.server(name).kill('SIGTERM');
      await pair.server(name).ended;
    }
    pair.start(active);
    await pair.waitForState(active, 'STANDALONE');
  };
  return { pair, active, run, apply, connect, restart };
}

const matching = (...patterns: RegExp[]) => patterns.map((one) => expect.stringMatching(one));

test('settings of MQTT, listeners and TLS', async () => {
  const [authority, other] = [TestAuthority.create(), TestAuthority.create('Other')];
  const { certificateFile, keyFile } = authority.issueLocal();
  const KINDS = { moved: 'mqtt', proxied: 'mqtt', web: 'ws', secure: 'mqtts', devices: 'mqtts' };
  const first = await freePorts(11);
  const portOf = (listener: string, name: ServerName): number =>
    first + 2 * Object.keys(KINDS).indexOf(listener) + SERVERS.indexOf(name);
  const { active, run, apply, connect, restart } = await site((name) => ({
    tls: {
      certificateFile,
      keyFile,
      clientCertificates: 'optional',
      clientCaFile: authority.certificateFile,
    },
    'listeners.more': Object.fromEntries(
      Object.entries(KINDS).map(([listener, kind]) => [listener, { kind, port: portOf(listener, name) }]),
    ),
    ...{ 'mqtt.whenDenied': 'drop', 'access.anonymous': 'allow' },
  }));
  await run('rule add', 'allow', '*', 'both', 'plant/#');
  const nameless = { clientId: '', protocolVersion: 5 } as const;
  await connect(nameless);
  const uses: Record<string, (client: MqttClient) => Promise<unknown>> = {
    large: (client) => client.publishAsync('plant/a', 'x'.repeat(2_048), { qos: 1 }),
    exact: (client) => client.publishAsync('plant/a', 'x', { qos: 2 }),
    stray: (client) => client.publishAsync('office', 'x', { qos: 1 }),
    keeper: (client) => client.publishAsync(`plant/${Math.random()}`, 'x', { qos: 1, retain: true }),
  };
  for (const [clientId, use] of Object.entries(uses)) await use(await connect({ clientId }));
  expect(await apply({ 'mqtt.retainAvailable': false, 'mqtt.retainedPerClientMax': 1 }, '--dry-run')).toEqual(
    matching(
      /refused retained messages and wills.*: "keeper"$/,
      /retainedPerClientMax .*: "keeper" \(1 message\)$/,
    ),
  );
  const harmless = { 'mqtt.retainedMessagesMax': 2, 'mqtt.packetSizeMax': '4 KiB', 'mqtt.keepAliveMax': 5 };
  expect(await apply(harmless, '--dry-run')).toEqual([]);
  expect(
    await apply({
      ...{ 'mqtt.clientIdRequired': true, 'mqtt.packetSizeMax': '1 KiB', 'mqtt.qosMax': 1 },
      ...{ 'mqtt.whenDenied': 'disconnect', 'mqtt.retainedMessagesMax': 1 },
    }),
  ).toEqual(
    matching(
      /^1 connected client without a client ID will be refused at the next login: "auto-/,
      /^1 connected client will be refused messages as large .*: "large" \(2(\.0)? KiB\)$/,
      /^1 connected client .* above mqtt.qosMax.*: "exact" \(QoS 2\)$/,
      /^1 connected client will be disconnected .*: "stray" \("office"\)$/,
      /^mqtt.retainedMessagesMax will be reached, with 1 in use/,
      /^1 connected client with retained messages .*: "keeper"$/,
    ),
  );
  await expect(connect(nameless)).rejects.toMatchObject({ code: 0x85 });
  for (const [clientId, use] of Object.entries(uses)) {
    const client = await connect({ clientId });
    use(client).catch(() => undefined);
    await new Promise<void>((resolve) => client.once('close', resolve));
  }

  const at = (listener: string) => ({ clientId: listener, port: portOf(listener, active) });
  const tls = { protocol: 'mqtts', host: 'localhost', ca: authority.certificate } as const;
  const { cert, key } = authority.issue('pump');
  const lockedOut: IClientOptions[] = [
    at('moved'),
    at('proxied'),
    { ...at('web'), protocol: 'ws', path: '/old' },
    { ...at('secure'), ...tls, clientId: 'old-tls', maxVersion: 'TLSv1.2' } as IClientOptions,
    { ...at('devices'), ...tls, clientId: 'plain' },
    { ...at('devices'), ...tls, clientId: 'pump', cert, key },
  ];
  const spared: IClientOptions[] = [
    { ...at('web'), clientId: 'page', protocol: 'ws', path: '/new' },
    { ...at('secure'), ...tls, cert, key },
  ];
  for (const options of [...lockedOut, ...spared]) await connect(options);
  const certificate = ({ certificateFile: file, keyFile: keyPath }: Values) => ({
    'tls.certificateFile': file,
    'tls.keyFile': keyPath,
  });
  const trials: [Values, ...RegExp[]][] = [
    [certificate(authority.issueLocal('renewed'))],
    [certificate(other.issueLocal()), /4 connected clients will get a certificate from another authority/],
    [certificate(authority.issue('elsewhere', { names: ['DNS:elsewhere'] })), /4 .* without the name/],
    [{ 'access.certificateNames': 'any' }, /2 connected clients will be another user .*"pump" \("pump"\)/],
    [
      { 'access.certificateNames': 'any', 'access.certificateUsers': { p1: { subjects: 'CN=pump' } } },
      /another user .*"p1"/,
    ],
    [{ 'listeners.more.moved.host': '127.0.0.2' }, /at the address 127.0.0.1: "moved"$/],
    [{ 'listeners.more.moved.host': '0.0.0.0' }],
    [{ 'listeners.more.moved.topicPrefix': 'plant/' }, /will use other topics.*: "moved"$/],
  ];
  for (const [values, ...effects] of trials)
    expect(await apply(values, '--dry-run')).toEqual(matching(...effects));
  expect(
    await apply({
      'listeners.more.moved.port': first + 10,
      'listeners.more.proxied.proxyProtocol': 'required',
      'listeners.more.web.path': '/new',
      'tls.minVersion': 'TLSv1.3',
      'listeners.more.devices.clientCertificates': 'required',
      'listeners.more.devices.clientCaFile': other.certificateFile,
    }),
  ).toEqual(
    matching(
      /^after the restart, 1 connected client will no longer reach .* at the port \d+: "moved"$/,
      /without a PROXY header: "proxied"$/,
      /for another path: "web"$/,
      /below tls.minVersion: "old-tls"$/,
      /without a client certificate: "plain"$/,
      /no longer trusted: "pump"$/,
    ),
  );
  expect(await apply({ 'listeners.more.moved.port': portOf('moved', active) }, '--dry-run')).toEqual([]);
  await restart();
  for (const options of spared) await connect(options);
  for (const options of lockedOut) await expect(connect(options), options.clientId).rejects.toThrow();
});

test.skipIf(!hasSlapd)('settings of the directory', { tags: ['long'] }, async () => {
  const slapd = await Slapd.create();
  await slapd.addUser('eva');
  const ldap = { ...slapd.settings, loginsWithoutTls: 'allow', domains: ['firm'], roles: { run: ['staff'] } };
  const { run, apply, connect } = await site(() => ({ ldap }));
  await run('rule add', 'allow', '--group', 'staff', 'both', 'orders/#');
  const login = (name: string, username = name) =>
    connect({ clientId: name, username, password: passwordOf(name) });
  const [ann, bob, eva] = [await login('ann'), await login('bob'), await login('eva', 'FIRM\\eva')];
  await ann.subscribeAsync('orders/#');
  const trials: [Values, ...RegExp[]][] = [
    [{ 'ldap.timeout': '3 s' }],
    [{ 'ldap.loginsWithoutTls': 'deny' }, /^3 connected clients will be refused at the next login/],
    [
      { 'ldap.servers': [] },
      /^3 clients will be disconnected/,
      /^1 operator .*: "ldap:ann" \(no access any more\)$/,
    ],
    [{ 'ldap.roles': { look: ['staff'] } }, /^1 operator .*: "ldap:ann" \(then the role look\)$/],
    [
      { 'ldap.bindDn': `cn=nobody,${BASE}` },
      /^3 accounts .* will lose access within 241 min: .* The cause: /,
    ],
  ];
  for (const [values, ...effects] of trials)
    expect(await apply(values, '--dry-run')).toEqual(matching(...effects));
  expect(slapd.lines.filter((line) => /BIND dn="cn=nobody/.test(line))).toHaveLength(1);
  const closed = Promise.all([ann, bob].map((client) => once(client, 'close')));
  expect(
    await apply({ 'ldap.userFilter': '(!(uid=bob))', 'ldap.groups': 'direct', 'ldap.domains': ['corp'] }),
  ).toEqual(
    matching(
      /^1 client will be disconnected: "bob"/,
      /^1 connected MQTT client will lose subscriptions, and be disconnected: "ann" .*\("orders\/#"\)$/,
      /^1 operator .*: "ldap:ann"/,
      /^1 connected client will be refused at the next login, because the domain .*: "eva"/,
    ),
  );
  await closed;
  expect(eva.connected).toBe(true);
  await expect(login('eva', 'FIRM\\eva')).rejects.toMatchObject({ code: 4 });
});
