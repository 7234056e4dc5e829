/**
 * Breaks each row of the table of machine keys on the standby of a real pair. Source: docs/operate/status.md.
 *
 * @module-tag integration
 */
import { execFile } from 'node:child_process';
import { chmodSync, copyFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { otherServer, SERVERS } from '../../src/base/index.ts';
import { MACHINE_KEYS } from '../../src/server/readiness/machine-keys.ts';
import { freePorts } from '../support/free-ports.ts';
import { isolatedNetwork } from '../support/machines/network-namespace.ts';
import { LAST_RELEASE, releasedProgram } from '../support/processes/releases.ts';
import { freshPair } from '../support/processes/traffic.ts';
import { witnessSettings, WitnessUnderTest } from '../support/processes/witness-process.ts';
import { startDatabase } from '../support/servers/database.ts';
import { mailServer } from '../support/servers/mail-server.ts';
import { Slapd } from '../support/servers/slapd.ts';
import { Site } from './standby-readiness/site.ts';

/** `shows`: a line of `Site.problems`. A key may be followed by a space and a remark. */
type Row<T = Site> = readonly [key: string, damage: (site: T) => unknown, shows: RegExp];

const remove = (name: string) => (site: Site) => rmSync(site.ofStandby(name), { recursive: true });
const replace = (name: string, content: string) => (site: Site) =>
  writeFileSync(site.ofStandby(name), content);
const distrust = (name: string) => (site: Site) =>
  copyFileSync(site.stranger.certificateFile, site.ofStandby(name));
const forget = (host: string) => (site: Site) => site.forgetHost(host);
const unmet = (need: string, text = '') =>
  new RegExp(`The pair \\[atRisk.*unmetNeed:secondary:${need}.*${text}`);
const of = (subject: string, text: string) => new RegExp(`${subject} on the secondary .*${text}`);

const SCRIPT = '#!/bin/sh\nexec sleep 600\n';

/** Each is found while the standby runs. */
const FILE_ROWS: readonly Row[] = [
  [
    'forwards.*.passwordFile',
    replace('login', 'last year'),
    of('Forward login', 'another content than on the primary'),
  ],
  ['forwards.*.certificateFile', remove('shown.crt'), of('Forward shown', "shown.crt can't be read")],
  ['forwards.*.keyFile', replace('signer.key', 'no key'), of('Forward signer', "can't be used together")],
  ['forwards.*.caFile', distrust('trusted.crt'), of('Forward trusted', 'certificate')],
  ['forwards.*.http.headersFile', replace('headers', 'X-Key: old'), of('Forward headers', 'another content')],
  ['triggers.*.script', remove('alert.sh'), of('Trigger script', 'alert.sh is missing')],
  ['triggers.*.webhook.caFile', distrust('hook.crt'), of('Trigger trusted', 'certificate')],
  [
    'mail.passwordFile',
    replace('mail-password', 'last year'),
    of('Trigger mail', 'mail.passwordFile has another'),
  ],
  [
    'services.*.command',
    (site) => chmodSync(site.ofStandby('run.sh'), 0o600),
    of('Service run', 'is not executable'),
  ],
  [
    'services.*.command for its interpreter',
    replace('ruby.sh', '#!/usr/bin/env rubin\n'),
    of('Service ruby', 'needs rubin'),
  ],
  ['services.*.check', replace('check.sh', '#!/bin/sh\r\n'), of('Service check', 'line ends of Windows')],
  ['services.*.up', remove('up.sh'), of('Service up', 'up.sh is missing')],
  ['services.*.down', remove('down.sh'), of('Service down', 'down.sh is missing')],
  [
    'services.*.user',
    replace('passwd', readFileSync('/etc/passwd', 'utf8')),
    of('Service user', 'no user clerk'),
  ],
  [
    'services.*.folder',
    (site) => site.onStandby(`mount --bind -o ro ${site.file('inbox')} ${site.file('inbox')}`),
    of('Service folder', "can't be written"),
  ],
];

/** Each is found when the standby starts, and otherwise within minutes. */
const HOST_ROWS: readonly Row[] = [
  ['forwards.*.to', forget('far.test'), of('Forward far', "far.test:\\d+ can't be found")],
  ['triggers.*.webhook.url', forget('far.test'), of('Trigger far', "far.test:\\d+ can't be found")],
  ['mail.host', forget('mail.test'), of('Trigger mail', 'mail.host: .*mail.test')],
  [
    'repositories.*.path',
    (site) => [remove('repository')(site), replace('repository', 'a file')(site)],
    /Repository scripts on the \w+ \[repositoryStopped/,
  ],
];

const MAIL_ROW: Row = ['mail.caFile', remove('mail.crt'), of('Trigger mail', "mail.crt can't be read")];

async function breakAll(site: Site, rows: readonly Row[]): Promise<void> {
  for (const [, damage] of rows) await damage(site);
  for (const [key, , shows] of rows) await site.expectProblem(shows, key);
}

test('what a forward, trigger or service lacks on the standby is a problem of that subject', async () => {
  const site = await Site.create();
  const [port, mail] = [await site.otherSystem(), await mailServer()];
  const caFile = site.write('ca.crt', site.authority.certificate);
  const forward = (more: object) => ({ from: 'none', to: `https://near.test:${port}/`, caFile, ...more });
  const trigger = (more: object) => ({ on: 'takeover', ...more });
  const script = (name: string, text = SCRIPT) => [site.write(name, text)];
  const [sleep, nothing] = [['/bin/sleep', '600'], ['/bin/true']];
  for (const directory of ['inbox', 'repository', 'mount']) mkdirSync(site.file(directory));
  const ran = `${site.pair.home}/ran`;
  await site.start({
    forwards: {
      login: forward({ user: 'ann', passwordFile: site.write('login', 'secret') }),
      shown: forward(site.certificate('shown')),
      signer: forward(site.certificate('signer')),
      trusted: forward({ caFile: site.write('trusted.crt', site.authority.certificate) }),
      headers: forward({ http: { headersFile: site.write('headers', 'X-Key: new') } }),
      far: forward({ to: `https://far.test:${port}/` }),
    },
    ...{
      'mail.host': 'mail.test',
      'mail.port': mail.port,
      'mail.tls': 'none',
      'mail.from': 'pair@site.test',
    },
    ...{ 'mail.user': 'pair', 'mail.passwordFile': site.write('mail-password', 'secret') },
    'mail.caFile': site.write('mail.crt', site.authority.certificate),
    triggers: {
      mail: trigger({ email: { to: 'ops@site.test' } }),
      script: trigger({ script: script('alert.sh', `#!/bin/sh\ntouch ${ran}\n`) }),
      // A service may listen there.
      local: trigger({ webhook: { url: 'http://127.0.0.1:9/' } }),
      far: trigger({ webhook: { url: `https://far.test:${port}/`, caFile } }),
      trusted: trigger({
        webhook: {
          url: `https://near.test:${port}/`,
          caFile: site.write('hook.crt', site.authority.certificate),
        },
      }),
    },
    repositories: { scripts: { path: site.file('repository') } },
    services: {
      run: { command: script('run.sh') },
      ruby: { command: script('ruby.sh') },
      check: { command: sleep, check: script('check.sh', '#!/bin/sh\n') },
      user: { command: sleep, user: 'clerk' },
      folder: { folder: site.file('inbox'), topic: 'scans' },
      up: { up: script('up.sh', '#!/bin/sh\n'), down: nothing },
      down: { up: nothing, down: script('down.sh', '#!/bin/sh\n') },
      mounted: { command: script('mount/late.sh') },
    },
  });
  // The standby has no disk that an `up` mounts, and its files may have been saved in another way.
  remove('mount/late.sh')(site);
  await breakAll(site, FILE_ROWS);
  replace('login', '\ufeffsecret\r\n')(site);
  await breakAll(site, [MAIL_ROW]);
  await site.expectOnly(/^(?!The pair|Service mounted|Forward login|Forward far|Trigger far)/);

  await site.restartStandby(() => {
    for (const [, damage] of HOST_ROWS) damage(site);
    for (const name of ['mail.crt', 'mail-password']) copyFileSync(site.file(name), site.ofStandby(name));
  });
  for (const [key, , shows] of HOST_ROWS) await site.expectProblem(shows, key);
  expect([mail.mails, existsSync(ran)]).toEqual([[], false]);
  expect(await site.switchover()).toMatchObject({ kind: 'done' });
  await site.expectClient('mqtt');
}, 240_000);

function reissue(name: string, by: 'authority' | 'stranger', names?: string[]) {
  return (site: Site) => {
    const { cert, key } = site[by].issueLocal('new', { days: 400, ...(names && { names }) });
    writeFileSync(site.ofStandby(`${name}.crt`), cert);
    writeFileSync(site.ofStandby(`${name}.key`), key);
  };
}

/** Each is loaded, found and undone before the next. */
const TLS_ROWS: readonly Row[] = [
  [
    'tls.certificateFile',
    reissue('server', 'authority', ['other.test']),
    unmet('listeners', 'no certificate for localhost'),
  ],
  ['tls.keyFile', reissue('server', 'stranger'), unmet('listeners', 'leads to CN=Stranger')],
  [
    'tls.clientCaFile',
    distrust('devices.crt'),
    unmet('listeners', 'primary accepts client certificates from CN=Lockstep tests'),
  ],
  [
    'tls.sniDirectory',
    reissue('sni/devices.test', 'authority', ['other.test']),
    unmet('listeners', 'no certificate for devices.test'),
  ],
  [
    'listeners.more.*.certificateFile',
    reissue('office', 'authority', ['other.test']),
    unmet('listeners', 'no certificate'),
  ],
  [
    'listeners.more.*.keyFile',
    reissue('office', 'stranger'),
    unmet('listeners', 'listeners.more.office.certificateFile'),
  ],
  [
    'listeners.more.*.clientCaFile',
    distrust('staff.crt'),
    unmet('listeners', 'primary accepts client certificates from CN=Lockstep tests'),
  ],
];

async function tlsSite(): Promise<readonly [Site, Record<string, unknown>]> {
  const site = await Site.create();
  const first = await freePorts(2);
  const { certificateFile, keyFile } = site.certificate('server');
  const office = {
    ...{ kind: 'mqtts', host: '127.0.0.1', ...site.certificate('office'), clientCertificates: 'required' },
    clientCaFile: site.write('staff.crt', site.authority.certificate),
  };
  for (const [n, server] of SERVERS.entries())
    site.pair.serverSettings[server].push(
      `listeners.more=${JSON.stringify({ office: { ...office, port: first + n } })}`,
    );
  const settings = {
    ...{ 'listeners.mqtts.enabled': true, 'tls.certificateFile': certificateFile, 'tls.keyFile': keyFile },
    'tls.sniDirectory': dirname(site.certificate('sni/devices.test', { names: ['devices.test'] }).keyFile),
    // Only names by which clients reach a server are compared.
    'peer.clientHost': 'localhost',
    'tls.clientCertificates': 'optional',
    'tls.clientCaFile': site.write('devices.crt', site.authority.certificate),
  };
  return [site, settings];
}

/** The short form has only the last row. */
function testRows(name: string, all: readonly Row[], run: (rows: readonly Row[]) => Promise<void>): void {
  test(name, { timeout: 240_000 }, () => run(all.slice(-1)));
  test(`${name}, for each key`, { tags: ['long'] }, () => run(all));
}

testRows(
  'TLS files that would turn clients away make the pair AT RISK, and stop a switchover but no takeover',
  TLS_ROWS,
  async (rows) => {
    const [site, settings] = await tlsSite();
    await site.start(settings);
    reissue('server', 'authority')(site);
    await site.expectProblem(of('Certificate', 'server.(crt|key) on the secondary has changed'), 'a renewal');
    await site.reload('secondary');
    await site.expectOnly(/^$/);

    for (const [key, damage, shows] of rows) {
      damage(site);
      expect(await site.reload('secondary'), key).toMatchObject({ kind: 'done' });
      await site.expectProblem(shows, key);
      if (key === TLS_ROWS.at(-1)?.[0]) break;
      await promisify(execFile)('cp', ['-r', `${site.file('')}/.`, site.ofStandby('')]);
      await site.reload('secondary');
      await site.expectOnly(/^$/);
    }
    await expect.poll(async () => (await site.pair.status('primary'))?.peerLacks).toHaveLength(1);
    expect(await site.switchover()).toMatchObject({
      kind: 'refused',
      why: expect.stringContaining('--anyway'),
    });
    site.pair.server('primary').kill('SIGKILL');
    await site.pair.waitForState('secondary', 'STANDALONE');
    await site.expectProblem(
      /secondary:listeners.*accepts client certificates from CN=Lockstep tests/,
      'a takeover',
    );
    await site.expectClient('mqtts');
  },
);

test(
  'a standby of the last release compares its listeners with these',
  { tags: ['long'] },
  async ({ skip }) => {
    const main = (await releasedProgram(LAST_RELEASE)) ?? skip();
    const [site, settings] = await tlsSite();
    site.pair.hosts.secondary = { ...site.pair.hosts.secondary, main };
    await site.start(settings);
    distrust('devices.crt')(site);
    await site.reload('secondary');
    await expect
      .poll(async () => (await site.pair.status('primary'))?.peerLacks, { timeout: 30_000 })
      .toHaveLength(1);
    expect(await site.switchover()).toMatchObject({ kind: 'refused' });
  },
);

const restartWith = (set: string) => (site: Site) =>
  site.restartStandby(() => site.pair.serverSettings.secondary.push(set));

/** Each is found and undone before the next. */
const LDAP_ROWS: readonly Row[] = [
  ['ldap.caFile', distrust('ldap.crt'), unmet('ldap', 'certificate')],
  ['ldap.servers', forget('localhost'), unmet('ldap', 'its name was not resolved')],
  ['ldap.passwordFile', replace('ldap-password', 'last year'), unmet('ldap', 'ldap.passwordFile')],
];

testRows('a standby that alone lacks the directory makes the pair AT RISK', LDAP_ROWS, async (rows) => {
  const [site, slapd] = [await Site.create(), await Slapd.create()];
  const { servers, caFile, passwordFile, bindDn, base } = slapd.settings;
  await site.start({
    ...{ 'ldap.bindDn': bindDn, 'ldap.base': base, 'ldap.loginsWithoutTls': 'allow' },
    'ldap.servers': servers.map((url) => url.replace('127.0.0.1', 'localhost')),
    'ldap.caFile': site.write('ldap.crt', readFileSync(caFile)),
    'ldap.passwordFile': site.write('ldap-password', readFileSync(passwordFile)),
  });
  const repair = (): void => {
    for (const name of ['ldap-password', 'ldap.crt', 'hosts'])
      copyFileSync(site.file(name), site.ofStandby(name));
  };
  for (const [key, damage, shows] of rows) {
    await site.restartStandby(() => [repair(), damage(site)]);
    await site.expectProblem(shows, key);
  }
  await expect.poll(async () => (await site.pair.status('primary'))?.peerLacks).toHaveLength(1);
  expect(await site.switchover()).toMatchObject({
    kind: 'refused',
    why: expect.stringContaining('directory'),
  });
  repair();
  await site.expectOnly(/^$/);
});

const REGISTRY_DOWN = /Service registry on the secondary \[registryDown/;

/** Each needs a start of the standby. */
const REGISTRY_ROWS: readonly Row[] = [
  ['registry.url', forget('db.test'), REGISTRY_DOWN],
  ['registry.passwordFile', remove('db-password'), REGISTRY_DOWN],
  ['registry.caFile', remove('db.crt'), REGISTRY_DOWN],
];

test.for(REGISTRY_ROWS)(
  'the standby reports a wrong %s',
  { tags: ['long'] },
  async ([key, damage, shows]) => {
    const [site, database] = [await Site.create(), await startDatabase()];
    const url = new URL(database.url);
    const password = url.password || 'any';
    Object.assign(url, { hostname: 'db.test', password: '', search: '?sslmode=prefer' });
    await site.start({
      ...{ 'registry.kind': 'postgres', 'registry.url': url.href },
      'registry.passwordFile': site.write('db-password', password),
      'registry.caFile': site.write('db.crt', site.authority.certificate),
      services: { report: { command: ['/bin/sleep', '600'], run: 'one' } },
    });
    await site.restartStandby(() => damage(site));
    await site.expectProblem(shows, key);
  },
);

const readOnly = (path: (site: Site) => string) => (site: Site) =>
  site.onStandby(`mount --bind -o ro ${path(site)} ${path(site)}`);

const PAIR_ROWS: readonly Row[] = [
  ['store.path', readOnly(({ pair }) => `${pair.storePath('secondary')}/*/journal`), unmet('disk')],
  ['lock.file', readOnly(({ pair }) => dirname(pair.lockFile)), unmet('(share|lock)')],
];

/** The server remembers the addresses of these, so each needs a start. */
const NAME_ROWS: readonly Row[] = [
  ['gateway.host', forget('gateway.test'), unmet('gateway')],
  ['clientNetwork.host', forget('router.test'), unmet('clients')],
];

const WITNESS_ROW: Row = [
  'lock.at',
  forget('witness.test'),
  /^The pair \[.*unmetNeed:secondary:share.*can't resolve the name witness.test/,
];
const BACKCHANNEL_ROWS: readonly Row[] = [
  [
    'backchannel.host',
    restartWith('backchannel.host=127.0.0.2'),
    /^The pair \[alone.*the secondary is running, but could not take over/,
  ],
  [
    'peer.host',
    restartWith('peer.host=127.0.0.2'),
    /^The pair \[alone.*the secondary is running, but could not take over/,
  ],
];

test('the standby reports what it would lack for a claim', { tags: ['long'] }, async () => {
  const site = await Site.create();
  await site.start({
    'gateway.host': 'gateway.test',
    'clientNetwork.host': 'router.test',
    'clientNetwork.port': 9,
  });
  await site.restartStandby(() => NAME_ROWS.forEach(([, damage]) => damage(site)));
  for (const [key, , shows] of NAME_ROWS) await site.expectProblem(shows, key);
  await breakAll(site, PAIR_ROWS);
});

test(
  "a standby that can't find the witness or the other server is no standby",
  { tags: ['long'] },
  async () => {
    const [site, port] = [await Site.create(), await freePorts(1)];
    const witness = new WitnessUnderTest(site.pair, port);
    onTestFinished(() => witness.end('SIGKILL'));
    await witness.createDirectory();
    await witness.start();
    await site.start(Object.fromEntries(witnessSettings(port, 'witness.test').map((set) => set.split('='))));
    await site.restartStandby(() => WITNESS_ROW[1](site));
    await site.expectProblem(WITNESS_ROW[2], WITNESS_ROW[0]);
    await site.restartStandby(() => copyFileSync(site.file('hosts'), site.ofStandby('hosts')));
    await site.expectOnly(/^$/);
    // Either direction is enough for the backchannel.
    await BACKCHANNEL_ROWS[0]?.[1](site);
    await site.expectOnly(/^$/);
    await BACKCHANNEL_ROWS[1]?.[1](site);
    await expect
      .poll(() => site.pair.status('secondary'))
      .toMatchObject({ state: 'WAITING', peer: { state: 'DEAD' }, lock: { isPeers: true } });
    for (const [key, , shows] of BACKCHANNEL_ROWS) await site.expectProblem(shows, key);
  },
);

type Machines = Awaited<ReturnType<typeof isolatedNetwork>>;

const ip = (machine: keyof Machines, words: string) => (machines: Machines) =>
  machines[machine].run('ip', ...words.split(' '));

/** Each is followed by the command that undoes it. */
const NETWORK_ROWS: readonly (readonly [...Row<Machines>, undo: (machines: Machines) => unknown])[] = [
  [
    'addresses.*.interface',
    ip('client', 'link set port2 down'),
    /secondary: eth0 has no link/,
    ip('client', 'link set port2 up'),
  ],
  [
    'listeners.*.host',
    ip('second', 'addr del 10.79.0.3/24 dev office'),
    /10.79.0.3:\d+ can't be opened/,
    ip('second', 'addr add 10.79.0.3/24 dev office'),
  ],
  [
    'listeners.more.*.host',
    ip('second', 'addr del 10.79.0.4/24 dev office'),
    /10.79.0.4:\d+ can't be opened/,
    ip('second', 'addr add 10.79.0.4/24 dev office'),
  ],
  [
    'addresses.*.address',
    ({ second }) => second.run('sh', '-c', 'echo 1 > /proc/sys/net/ipv6/conf/eth0/disable_ipv6'),
    /IPv6 is disabled on eth0/,
    ({ second }) => second.run('sh', '-c', 'echo 0 > /proc/sys/net/ipv6/conf/eth0/disable_ipv6'),
  ],
  ['peer.clientHost', ip('second', 'link set office down'), /secondary: office has no link/, () => undefined],
];

test(
  'the standby reports its interfaces and addresses, and gets no switchover without them',
  { tags: ['long'] },
  async () => {
    const machines = await isolatedNetwork();
    const { first, second } = machines;
    const pair = await freshPair(['addresses={ site: { address: "fd77::10/64", interface: eth0 } }']);
    for (const link of ['priv', 'office'])
      first.run(
        'ip',
        'link',
        'add',
        link,
        'type',
        'veth',
        'peer',
        'name',
        link,
        'netns',
        second.inside[2] ?? '',
      );
    const office = { primary: ['10.79.0.1', '10.79.0.2'], secondary: ['10.79.0.3', '10.79.0.4'] } as const;
    for (const [n, server] of SERVERS.entries()) {
      const [{ run, inside }, host] = [n === 0 ? first : second, `10.78.0.${n + 2}`];
      run('sh', '-c', 'echo 1 > /proc/sys/net/ipv4/conf/office/promote_secondaries');
      run('ip', 'addr', 'add', `10.77.0.${n + 2}/24`, 'dev', 'eth0');
      run('ip', 'addr', 'add', `${host}/24`, 'dev', 'priv');
      for (const address of office[server]) run('ip', 'addr', 'add', `${address}/24`, 'dev', 'office');
      for (const link of ['priv', 'office']) run('ip', 'link', 'set', link, 'up');
      pair.hosts[server] = { ...pair.hosts[server], host, adminHost: host, command: inside };
      pair.serverSettings[server].push(
        `peer.clientHost=${office[otherServer(server)][0]}`,
        `listeners.mqtt.host=${office[server][0]}`,
        `listeners.more={ more: { kind: mqtt, host: ${office[server][1]}, port: 1884 } }`,
      );
      pair.start(server);
    }
    const lockstep = async (command: string): Promise<string> => {
      const [program = '', ...words] = [
        ...first.inside,
        process.execPath,
        ...pair.arguments(command, 'primary'),
      ];
      const { stdout, stderr } = await promisify(execFile)(program, words, { env: pair.environment }).catch(
        (failure) => failure,
      );
      return `${stdout}${stderr}`.replaceAll(/\s+/g, ' ');
    };
    const status = () => expect.poll(() => lockstep('status --json'), { interval: 500 });
    await pair.server('secondary').line(/Secondary Server switched to PASSIVE /);
    await status().toContain('"word": "protected"');
    for (const [key, damage, shows, undo] of NETWORK_ROWS) {
      damage(machines);
      await status().toMatch(shows);
      if (key === 'addresses.*.interface') expect(await lockstep('switchover')).toContain('--anyway');
      undo(machines);
    }
  },
);

test('each machine key is broken by a row', () => {
  const rows = [
    ...[...FILE_ROWS, ...HOST_ROWS, MAIL_ROW, ...TLS_ROWS, ...LDAP_ROWS, ...REGISTRY_ROWS],
    ...[...PAIR_ROWS, ...NAME_ROWS, WITNESS_ROW, ...BACKCHANNEL_ROWS, ...NETWORK_ROWS],
  ];
  expect(new Set(rows.map(([key]) => key.split(' ')[0]))).toEqual(new Set(Object.keys(MACHINE_KEYS)));
});
