/**
 * Which differences between the listeners of two servers would turn clients away. Source: docs/operate/status.md.
 *
 * @module-tag slow
 */
import { X509Certificate } from 'node:crypto';
import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { otherServer, runToCompletion, type ServerName } from '../../../src/base/index.ts';
import { newAuthority, serverCertificate } from '../../../src/io/certificates/index.ts';
import {
  der,
  extension,
  newKey,
  sequence,
  signCertificate,
  subjectNames,
  TRUE,
} from '../../../src/io/certificates/x509.ts';
import { certificatesOf } from '../../../src/io/net/index.ts';
import { identityOf } from '../../../src/io/net/tls/chain.ts';
import { certificatesIn } from '../../../src/io/net/tls/pem-file.ts';
import { SystemClock } from '../../../src/io/system/index.ts';
import { loadProfile, projectDirectory } from '../../../src/profile/index.ts';
import { listenersReportOf, whyListenersDiffer } from '../../../src/server/readiness/listener-comparison.ts';
import { TestAuthority, type IssuedCertificate } from '../../support/test-authority.ts';

const ADDRESSES = { primary: '10.0.0.1', secondary: '10.0.0.2' } as const;
const NAMES = { primary: 'a.test', secondary: 'b.test' } as const;
const DNS: Readonly<Record<string, string[]>> = {
  'a.test': ['10.0.0.1'],
  'alias-of-a.test': ['10.0.0.1'],
  'b.test': ['10.0.0.2'],
  'alias-of-b.test': ['10.0.0.2'],
  'both.test': ['10.0.0.1', '10.0.0.2'],
  'floating.test': ['10.0.0.10'],
};
const FLOATING = 'addresses={ site: { address: 10.0.0.10/24, interface: eth0 } }';
const TLS_13 = 'tls.minVersion=TLSv1.3';

type Sets = Partial<Record<ServerName | `${ServerName}Next`, readonly string[]>>;

const filesOf = ({
  certificateFile,
  keyFile,
}: Pick<IssuedCertificate, 'certificateFile' | 'keyFile'>): string[] => [
  `tls.certificateFile=${certificateFile}`,
  `tls.keyFile=${keyFile}`,
];

/** Returns what the secondary lacks. Each server has a certificate for its own name, unless `setsOf` gives another. */
async function mismatchOf(
  setsOf: (authority: TestAuthority) => Sets,
  isStandby = true,
): Promise<string | null> {
  const authority = TestAuthority.create();
  const sets = setsOf(authority);
  const profileOf = (server: ServerName, more: readonly string[] = []) =>
    loadProfile({
      ...{ server, home: authority.directory, purpose: 'look' },
      file: join(projectDirectory, 'profiles/haprofile1', server, 'peer.yaml'),
      sets: [
        ...['pair.secret=a-secret-of-the-tests-0123456789', 'listeners.mqtts.enabled=true'],
        ...['listeners.mqtts.host=0.0.0.0', 'listeners.mqtts.port=8883', 'listeners.mqtt.enabled=false'],
        ...[`peer.host=${ADDRESSES[otherServer(server)]}`, `peer.clientHost=${NAMES[otherServer(server)]}`],
        ...[`backchannel.host=${ADDRESSES[server]}`, 'gateway.host=10.0.0.9'],
        ...filesOf(authority.issue(server, { names: [NAMES[server]] })),
        ...(sets[server] ?? []),
        ...more,
      ],
    });
  const serverOf = async (server: ServerName) => {
    const [profile, next] = [await profileOf(server), await profileOf(server, sets[`${server}Next`])];
    const certificates = await certificatesOf(profile, { clock: new SystemClock(), log: { write() {} } });
    const listeners = { profile, next, certificates, now: Date.now() };
    return { ...listeners, own: runToCompletion(listenersReportOf(listeners, NAMES[server])) };
  };
  const comparison = whyListenersDiffer({
    ...(await serverOf('secondary')),
    theirs: (await serverOf('primary')).own,
    isStandby,
    ownAddresses: [ADDRESSES.secondary],
    addressesOf: (host) => (isIP(host) === 0 ? (DNS[host] ?? []) : [host]),
  });
  return runToCompletion(comparison)?.why ?? null;
}

const primaryWith = (authority: TestAuthority, name: string): Sets => ({
  primary: [FLOATING, ...filesOf(authority.issue('wider', { names: ['a.test', name] }))],
  secondary: [FLOATING],
});

function sniFor(host: string, name = host, issuer?: string): string[] {
  const authority = TestAuthority.create(issuer);
  mkdirSync(join(authority.directory, 'sni'));
  authority.issue(name, { names: [name] }, `sni/${host}`);
  return [`tls.sniDirectory=${join(authority.directory, 'sni')}`];
}

const trusting = ({ certificateFile }: TestAuthority): string[] => [
  'tls.clientCertificates=required',
  `tls.clientCaFile=${certificateFile}`,
];

/** A certificate of the authority "Office", which "Root" has signed. `purpose`: the last number of its ID. */
function fromOffice(server: ServerName, { hasChain = true, purpose = 1 } = {}): string[] {
  const { directory } = TestAuthority.create();
  const { key, publicKey } = newKey();
  const extensions = [
    subjectNames([NAMES[server]]),
    extension('extendedUsage', sequence(der(0x06, [0x2b, 6, 1, 5, 5, 7, 3, purpose]))),
  ];
  const own = signCertificate({
    subject: [server],
    issuer: 'Office',
    signer: OFFICE.key,
    days: 1,
    extensions,
    publicKey,
  });
  const files = { certificateFile: join(directory, 'own.crt'), keyFile: join(directory, 'own.key') };
  writeFileSync(files.certificateFile, `${own}${hasChain ? OFFICE_CERTIFICATE : ''}`);
  writeFileSync(files.keyFile, key);
  return filesOf(files);
}

const OFFICE = newKey();
const OFFICE_CERTIFICATE = signCertificate({
  ...{ subject: ['Office'], issuer: 'Root', signer: newKey().key, days: 1, publicKey: OFFICE.publicKey },
  extensions: [extension('basicConstraints', sequence(TRUE), true)],
});

function withKeys(...types: ('rsa' | 'ec')[]): Sets {
  const [authority, { directory }] = [newAuthority('Plant'), TestAuthority.create()];
  const [primary, secondary] = types.map((keyType, n) => {
    const issued = serverCertificate(authority, 'server', Object.values(NAMES), { keyType, names: [] });
    const files = { certificateFile: join(directory, `${n}.crt`), keyFile: join(directory, `${n}.key`) };
    writeFileSync(files.certificateFile, issued.certificate);
    writeFileSync(files.keyFile, issued.key);
    return filesOf(files);
  });
  return { primary, secondary };
}

const otherIssuer = (): string[] => filesOf(TestAuthority.create('Other').issue('b', { names: ['b.test'] }));

test.each<[string, (authority: TestAuthority) => Sets]>([
  ['each server has its own certificate', () => ({})],
  [
    'only this server has its whole chain',
    () => ({ primary: fromOffice('primary', { hasChain: false }), secondary: fromOffice('secondary') }),
  ],
  [
    'both have a certificate for a further host',
    () => ({ primary: sniFor('devices.test'), secondary: sniFor('devices.test') }),
  ],
  ['the other certificate has a further name of its server', (ca) => primaryWith(ca, 'alias-of-a.test')],
  ['the other certificate has a name that leads nowhere', (ca) => primaryWith(ca, 'unknown.test')],
  [
    'each has signed its own',
    (ca) => ({
      primary: filesOf(ca.selfSigned('a')),
      secondary: filesOf(TestAuthority.create().selfSigned('b')),
    }),
  ],
  [
    'the other server has a name in its directory that leads nowhere',
    () => ({ primary: sniFor('public.test') }),
  ],
  ['the other certificate has an earlier name of this server', (ca) => primaryWith(ca, 'alias-of-b.test')],
  [
    'this server has a new machine and address, and the other one has not been restarted since',
    (ca) => ({
      primaryNext: ['peer.clientHost=new.test'],
      secondary: filesOf(ca.issue('new', { names: ['new.test'] })),
    }),
  ],
  ['only this server has an RSA key', () => withKeys('ec', 'rsa')],
  ['the other server has its own name in its directory', () => ({ primary: sniFor('alias-of-a.test') })],
  [
    'a wildcard covers a host of the other directory',
    (ca) => ({
      primary: sniFor('devices.site.test'),
      secondary: filesOf(ca.issue('wild', { names: ['b.test', '*.site.test'] })),
    }),
  ],
  ['the ports differ without a floating address', () => ({ secondary: ['listeners.mqtts.port=8884'] })],
  [
    'both listen only at their address for clients',
    () => ({
      primary: ['listeners.mqtts.host=10.0.0.1'],
      secondary: ['listeners.mqtts.host=10.0.0.2'],
    }),
  ],
  [
    'a restart for other TLS settings is under way',
    () => ({
      secondary: otherIssuer(),
      primaryNext: otherIssuer(),
    }),
  ],
  ['the other server has a higher minVersion', () => ({ primary: [TLS_13] })],
  [
    'the servers are being restarted for a higher minVersion',
    () => ({ secondary: [TLS_13], primaryNext: [TLS_13] }),
  ],
])('nothing is missing if %s', async (_, sets) => {
  expect(await mismatchOf(sets)).toBe(null);
});

test.each<[string, (authority: TestAuthority) => Sets]>([
  [
    'leads to CN=Office, and that of the primary to CN=Root',
    () => ({ primary: fromOffice('primary'), secondary: fromOffice('secondary', { hasChain: false }) }),
  ],
  [
    'is not meant for servers',
    () => ({ primary: fromOffice('primary'), secondary: fromOffice('secondary', { purpose: 2 }) }),
  ],
  [
    'no certificate for gate.test',
    () => ({ primary: sniFor('gate.test'), secondary: sniFor('gate.test', 'other.test') }),
  ],
  [
    'the certificate for gate.test leads to CN=Other',
    () => ({ primary: sniFor('gate.test'), secondary: sniFor('gate.test', 'gate.test', 'Other') }),
  ],
  ['no certificate for 10.0.0.10', (ca) => primaryWith(ca, '10.0.0.10')],
  ['no certificate for floating.test', (ca) => primaryWith(ca, 'floating.test')],
  ['no certificate for both.test', (ca) => primaryWith(ca, 'both.test')],
  ['no certificate for b.test', (ca) => ({ secondary: filesOf(ca.issue('copy', { names: ['a.test'] })) })],
  ['no certificate for both.test', () => ({ primary: sniFor('both.test') })],
  ["the type P-256, which some devices don't know. That of the primary has RSA", () => withKeys('rsa', 'ec')],
  ['leads to CN=Other, and that of the primary to CN=Lockstep tests', () => ({ secondary: otherIssuer() })],
  [
    'client certificates from CN=Devices',
    () => ({
      primary: trusting(TestAuthority.create('Devices')),
      secondary: trusting(TestAuthority.create('Devices')),
    }),
  ],
  ['clientCertificates is required here, and none on the primary', (ca) => ({ secondary: trusting(ca) })],
  ['tls.minVersion is TLSv1.3 here, and TLSv1.2', () => ({ secondary: [TLS_13] })],
  // While a restart is pending: for another key, for this key on both servers, and only on this one.
  ['certificateFile leads to CN=Other', () => ({ secondary: otherIssuer(), primaryNext: [TLS_13] })],
  [
    'certificateFile leads to CN=Other,',
    () => ({ secondary: otherIssuer(), primaryNext: otherIssuer(), secondaryNext: otherIssuer() }),
  ],
  ['tls.minVersion is TLSv1.3', () => ({ secondary: [TLS_13], secondaryNext: ['tls.minVersion=TLSv1.2'] })],
  ['accepts them only at 10.1.0.2', () => ({ secondary: ['listeners.mqtts.host=10.1.0.2'] })],
  [
    'at port 8883, but listeners.mqtts has port 8884',
    () => ({
      primary: [FLOATING],
      secondary: [FLOATING, 'listeners.mqtts.port=8884'],
    }),
  ],
])('it finds "%s"', async (why, sets) => {
  expect(await mismatchOf(sets)).toContain(why);
});

test('of two servers with different issuers, the active one lacks nothing', async () => {
  expect(await mismatchOf(() => ({ secondary: otherIssuer() }), false)).toBe(null);
});

test('an authority with an unknown kind of key, and an address with a zone, are compared like others', async () => {
  const stranger = TestAuthority.create('Stranger');
  // Changes the last number in the ID of the key's algorithm.
  const bytes = new X509Certificate(stranger.certificate).raw
    .toString('hex')
    .replace(/(2a8648ce3d02|2a864886f70d0101)01/, '$17f');
  const unknown = new X509Certificate(Buffer.from(bytes, 'hex'));
  expect(() => unknown.publicKey).toThrow();
  appendFileSync(stranger.certificateFile, String(unknown));
  const sets = [...trusting(stranger), 'peer.clientHost=fe80::1%lo'];
  expect(await mismatchOf(() => ({ primary: sets, secondary: sets }))).toContain(
    'no certificate for fe80::1%lo',
  );
});

test('a certificate that has signed itself counts as such, even if it may sign no others', () => {
  const issuersFor = (name: string) => {
    const { key, publicKey } = newKey();
    const extensions = [extension('keyUsage', der(0x03, [7, 0x80]), true)];
    const certificate = signCertificate({
      subject: [name],
      issuer: name,
      days: 1,
      extensions,
      publicKey,
      signer: key,
    });
    return identityOf(certificatesIn(Buffer.from(certificate))).issuers;
  };
  expect(issuersFor('a.test')).toEqual(issuersFor('b.test'));
});

test('two authorities with one name are told apart by their keys', () => {
  const issuersBy = (authority: ReturnType<typeof newAuthority>, name: string) =>
    identityOf(certificatesIn(Buffer.from(serverCertificate(authority, name, [name]).certificate))).issuers;
  const [first, second] = [newAuthority('Plant'), newAuthority('Plant')];
  expect(issuersBy(first, 'a.test')).toEqual(issuersBy(first, 'b.test'));
  expect(issuersBy(first, 'a.test')).not.toEqual(issuersBy(second, 'a.test'));
});
