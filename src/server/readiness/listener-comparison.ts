/** Evaluates the need `listeners`: whether this server's listeners would accept the clients of the other server. */
import { createHash, type X509Certificate } from 'node:crypto';
import * as z from 'zod';
import { otherServer, required, type SlicedWork } from '../../base/index.ts';
import type { UnmetNeed } from '../../core/pair/index.ts';
import {
  enabledListeners,
  identityOf,
  nameOf,
  ownTls,
  plainAddress,
  shownFor,
  type CertificateList,
  type Certificates,
  hasName,
} from '../../io/net/index.ts';
import { isLoopbackHost, type Profile } from '../../profile/index.ts';
import { accepts } from '../clients/address-monitor.ts';

/** `issuer`: the highest authority of its chain, which clients usually trust. */
const identitySchema = z.object({
  isForServers: z.boolean(),
  /** The last release does not report it. */
  key: z.string().optional(),
  issuer: z.object({ name: z.string(), keyId: z.string() }),
});

const tlsSchema = z.object({
  listeners: z.array(z.string()),
  /** The host names and addresses of the usual certificate. */
  names: z.array(z.string()),
  usual: identitySchema,
  /** The hosts in `sniDirectory` whose certificates have their names. */
  sni: z.array(identitySchema.extend({ host: z.string() })),
  /** Only those that are valid now. */
  clientAuthorities: z.array(z.object({ name: z.string(), key: z.string() })),
  clientCertificates: z.string(),
  minVersion: z.string(),
  /** Clients can verify this server under the name by which they know it. */
  coversClientHost: z.boolean(),
});

export const listenersSchema = z.object({
  /** `peer.clientHost`, and `peer.host`: the names of the server that gets this. */
  yourClientHost: z.string(),
  yourHost: z.string(),
  /** `pending`: those of `COMPARED_KEYS` that the next start changes. */
  sockets: z.array(
    z.object({ name: z.string(), host: z.string(), port: z.number(), pending: z.array(z.string()) }),
  ),
  tls: z.array(tlsSchema),
});

export type ListenersReport = z.infer<typeof listenersSchema>;
type TlsReport = z.infer<typeof tlsSchema>;
type IdentityReport = z.infer<typeof identitySchema>;
type SocketReport = ListenersReport['sockets'][number];
export type Mismatch = Omit<UnmetNeed, 'need'>;

export type OwnListeners = Readonly<{
  /** The profile at the start, and that of the next start. */
  profile: Profile;
  next: Profile;
  certificates: ReadonlyMap<string, Certificates>;
  now: number;
}>;

/** Only so many names are looked up for one comparison. */
const LOOKUPS_MAX = 20;

/** Reading the names or the chain of a certificate is about this much work, in the steps of `Turns`. */
const CERTIFICATE_STEPS = 20;

const COMPARED_KEYS = [
  ...(['host', 'port', 'minVersion'] as const),
  ...(['clientCertificates', 'clientCaFile', 'certificateFile', 'sniDirectory'] as const),
];
type Key = (typeof COMPARED_KEYS)[number];

function socketsOf({ profile, next }: OwnListeners): SocketReport[] {
  const settingsIn = ({ listeners, tls }: Profile) =>
    enabledListeners(listeners).map((config) => ({ ...config, ...(ownTls(config, tls)?.options ?? tls) }));
  const later = new Map(settingsIn(next).map((one) => [one.name, one]));
  return settingsIn(profile).map((now) => {
    const { name, host, port } = now;
    return { name, host, port, pending: COMPARED_KEYS.filter((key) => now[key] !== later.get(name)?.[key]) };
  });
}

/** `clientHost`: the name under which clients know this server; empty if the profiles don't have it. */
export function* listenersReportOf(own: OwnListeners, clientHost: string): SlicedWork<ListenersReport> {
  const tls: TlsReport[] = [];
  for (const certificates of new Set(own.certificates.values())) {
    const { current, options } = certificates;
    const content = contents.get(current) ?? (yield* parsedContent(current));
    contents.set(current, content);
    tls.push({
      ...content,
      listeners: [...own.certificates].flatMap(([name, one]) => (one === certificates ? [name] : [])),
      clientAuthorities: content.clientAuthorities.flatMap(({ until, ...authority }) =>
        until > own.now ? [authority] : [],
      ),
      clientCertificates: options.clientCertificates,
      minVersion: options.minVersion,
      coversClientHost: clientHost !== '' && covers(certificates, clientHost),
    });
  }
  // After `lockstep replace`, only the file has the addresses of the new machine.
  const { peer } = own.next;
  return { yourClientHost: peer.clientHost, yourHost: peer.host, sockets: socketsOf(own), tls };
}

function reportOf(shown: CertificateList): IdentityReport {
  const { isForServers, key, issuers } = identityOf(shown);
  return { isForServers, key, issuer: required(issuers.at(-1), 'an issuer') };
}

type Content = Pick<TlsReport, 'names' | 'usual' | 'sni'> &
  Readonly<{ clientAuthorities: { name: string; key: string; until: number }[] }>;

/** Parsing hundreds of authorities and thousands of hosts takes too long to repeat it each second. */
const contents = new WeakMap<Certificates['current'], Content>();

function* parsedContent({
  shown,
  shownByHost,
  clientAuthorities,
}: Certificates['current']): SlicedWork<Content> {
  const names = Array.from(
    shown[0].subjectAltName?.matchAll(/(?:DNS|IP Address):([^,"]+)/g) ?? [],
    ([, name = '']) => name,
  );
  const content: Content = { names, usual: reportOf(shown), sni: [], clientAuthorities: [] };
  for (const [host, one] of shownByHost) {
    if (hasName(one, host)) content.sni.push({ host, ...reportOf(one) });
    yield CERTIFICATE_STEPS;
  }
  for (const one of clientAuthorities) {
    const until = Date.parse(one.validTo);
    content.clientAuthorities.push({ name: nameOf(one.subject), key: keyDigestOf(one), until });
    yield CERTIFICATE_STEPS;
  }
  return content;
}

/** An authority stays the same when its certificate is renewed. */
function keyDigestOf(authority: X509Certificate): string {
  try {
    return createHash('sha256')
      .update(authority.publicKey.export({ type: 'spki', format: 'der' }))
      .digest('base64');
  } catch {
    // OpenSSL does not know this kind of key.
    return authority.fingerprint256;
  }
}

const covers = ({ current }: Certificates, host: string): boolean => hasName(shownFor(current, host), host);

export type Comparison = OwnListeners &
  Readonly<{
    own: ListenersReport;
    theirs: ListenersReport;
    /** Of two servers that only differ, the standby is the one that is wrong. */
    isStandby: boolean;
    /** The addresses of this machine, without loopback. */
    ownAddresses: readonly string[];
    /** Returns the last known addresses of a host, or the address itself. */
    addressesOf: (host: string) => readonly string[];
  }>;

/** Returns null if this server would accept them. */
export function* whyListenersDiffer(comparison: Comparison): SlicedWork<Mismatch | null> {
  const { own, theirs, certificates, isStandby } = comparison;
  /** Listeners usually share their certificates. */
  const compared = new Set<string>();
  for (const socket of own.sockets) {
    const their = theirs.sockets.find(({ name }) => name === socket.name);
    if (their === undefined) continue;
    // A key may differ while the servers are restarted for it in turn. A standby's own restart excuses nothing.
    const changing = COMPARED_KEYS.filter((key) =>
      socket.pending.includes(key) ? !isStandby && !their.pending.includes(key) : their.pending.includes(key),
    );
    const counts = (...keys: Key[]): boolean => !keys.some((key) => changing.includes(key));
    const ofSocket = counts('host', 'port') ? socketMismatch(comparison, socket, their) : null;
    if (ofSocket !== null) return ofSocket;
    const tlsOf = ({ tls }: ListenersReport) => tls.find(({ listeners }) => listeners.includes(socket.name));
    const [ownTlsReport, theirTls, loaded] = [tlsOf(own), tlsOf(theirs), certificates.get(socket.name)];
    const id = JSON.stringify([ownTlsReport?.listeners, theirTls?.listeners, changing]);
    if (!ownTlsReport || !theirTls || !loaded || compared.has(id)) continue;
    compared.add(id);
    const ofTls =
      handshakeMismatch(comparison, loaded, [ownTlsReport, theirTls], counts) ??
      (counts('certificateFile', 'sniDirectory')
        ? yield* certificateMismatch(comparison, loaded, theirTls)
        : null);
    if (ofTls !== null) return ofTls;
  }
  return null;
}

const floatingOf = ({ addresses }: Profile): string[] =>
  Object.values(addresses).map(({ address }) => plainAddress(address));

function socketMismatch(
  { profile, theirs, isStandby, ownAddresses, addressesOf }: Comparison,
  { name, host, port }: SocketReport,
  their: SocketReport,
): Mismatch | null {
  const other = otherServer(profile.server);
  const apply = `in the profile of the ${profile.server}, then run lockstep apply --restart there`;
  const isAccepted = (listener: string, clientHost: string): boolean =>
    addressesOf(clientHost).some((address) => accepts(listener, address));
  // Behind NAT, the address for clients is not one of this machine.
  const isDirect = addressesOf(theirs.yourClientHost).some((address) => ownAddresses.includes(address));
  if (isDirect && isAccepted(their.host, profile.peer.clientHost) && !isAccepted(host, theirs.yourClientHost))
    return {
      why: `clients know this server as ${theirs.yourClientHost}, but listeners.${name} accepts them only at ${host}`,
      remedy: `set its host to 0.0.0.0 ${apply}`,
    };
  const floating = floatingOf(profile).find((address) => accepts(their.host, address));
  // On one machine, the ports must differ.
  if (isStandby && floating !== undefined && port !== their.port && !isLoopbackHost(profile.peer.host))
    return {
      why: `the ${other} accepts clients on ${floating} at port ${their.port}, but listeners.${name} has port ${port} here`,
      remedy: `set the same port ${apply}`,
    };
  return null;
}

const reloadOn = ({ server }: Profile): string => `on the ${server}, then run lockstep reload there`;

/** Compares what the listeners ask of clients. `counts`: false for keys that may differ. */
function handshakeMismatch(
  { profile, isStandby }: Comparison,
  { section }: Certificates,
  [own, their]: readonly [TlsReport, TlsReport],
  counts: (...keys: Key[]) => boolean,
): Mismatch | null {
  const other = otherServer(profile.server);
  const remedy = 'run lockstep apply --restart on either server';
  if (counts('minVersion') && own.minVersion > their.minVersion)
    return {
      why: `tls.minVersion is ${own.minVersion} here, and ${their.minVersion} on the ${other}`,
      remedy,
    };
  if (counts('clientCertificates') && isStandby && own.clientCertificates !== their.clientCertificates)
    return {
      why: `${section}.clientCertificates is ${own.clientCertificates} here, and ${their.clientCertificates} on the ${other}`,
      remedy,
    };
  const keys = new Set(own.clientAuthorities.map(({ key }) => key));
  const authority = their.clientAuthorities.find(({ key }) => !keys.has(key));
  if (counts('clientCaFile') && authority !== undefined && own.clientCertificates !== 'none')
    return {
      why: `the ${other} accepts client certificates from ${authority.name}, and this server does not`,
      remedy: `add that authority to ${section}.clientCaFile ${reloadOn(profile)}. Or remove it on the ${other}`,
    };
  return null;
}

/** Compares what the listeners show to clients. */
function* certificateMismatch(
  comparison: Comparison,
  loaded: Certificates,
  their: TlsReport,
): SlicedWork<Mismatch | null> {
  const { current, section } = loaded;
  const uncovered: string[] = [];
  let mismatch = identityMismatch(comparison, `${section}.certificateFile`, current.shown, their.usual);
  for (const one of their.sni) {
    const [what, shown] = [`the certificate for ${one.host}`, shownFor(current, one.host)];
    if (hasName(shown, one.host)) mismatch ??= identityMismatch(comparison, what, shown, one);
    else uncovered.push(one.host);
    yield CERTIFICATE_STEPS;
  }
  const name = uncoveredName(comparison, loaded, their, uncovered);
  if (name === undefined) return mismatch;
  return {
    why: `TLS clients can verify the ${otherServer(comparison.profile.server)}, but this server has no certificate for ${name}`,
    remedy: `install a certificate with that name ${reloadOn(comparison.profile)}`,
  };
}

function identityMismatch(
  { profile, isStandby }: Comparison,
  what: string,
  shown: CertificateList,
  theirs: IdentityReport,
): Mismatch | null {
  const { isForServers, key, issuers } = identityOf(shown);
  if (theirs.isForServers && !isForServers)
    return {
      why: `${what} is not meant for servers`,
      remedy: `install one with the purpose serverAuth ${reloadOn(profile)}`,
    };
  if (isStandby && theirs.key !== undefined && !isKnownToClientsOf(key, theirs.key))
    return {
      why: `${what} has a key of the type ${key}, which some devices don't know. That of the ${otherServer(profile.server)} has ${theirs.key}`,
      remedy: `install a certificate with the same type of key ${reloadOn(profile)}`,
    };
  if (!isStandby || issuers.some((issuer) => isSameIssuer(issuer, theirs.issuer))) return null;
  const [ownName, theirName] = [reportOf(shown).issuer.name, theirs.issuer.name];
  return {
    why: `the chain of ${what} leads to ${ownName}, and that of the ${otherServer(profile.server)} to ${ownName === theirName ? 'another authority of that name' : theirName}`,
    remedy: `install a certificate from the same authority, with its whole chain, ${reloadOn(profile)}`,
  };
}

/** All clients know RSA, and all that know other elliptic keys know P-256. */
const isKnownToClientsOf = (own: string, theirs: string): boolean =>
  own === theirs || own === 'RSA' || (own === 'P-256' && theirs !== 'RSA');

const isSameIssuer = (a: IdentityReport['issuer'], b: IdentityReport['issuer']): boolean =>
  a.name === b.name && (a.keyId === b.keyId || a.keyId === '' || b.keyId === '');

/** Returns a name with which clients would come to this server, and which only the other one has a certificate for. */
function uncoveredName(
  { profile, theirs, ownAddresses, addressesOf }: Comparison,
  loaded: Certificates,
  { names, coversClientHost }: TlsReport,
  uncoveredHosts: readonly string[],
): string | undefined {
  const { yourClientHost, yourHost } = theirs;
  if (coversClientHost && yourClientHost !== '' && !covers(loaded, yourClientHost)) return yourClientHost;
  const floating = floatingOf(profile);
  const here = [...ownAddresses, ...[yourClientHost, yourHost].flatMap(addressesOf)];
  // A name that leads nowhere, or to only one server, may be out of date or the other server's own.
  const leadsToBoth = (name: string): boolean => {
    const addresses = addressesOf(name);
    const own = addresses.filter((address) => here.includes(address));
    const isTheirName = name === profile.peer.clientHost && name !== yourClientHost;
    const isShared = own.length > 0 && own.length < addresses.length;
    return !isTheirName && (isShared || addresses.some((address) => floating.includes(address)));
  };
  const uncoveredNames = names.filter((name) => !covers(loaded, name));
  return (
    uncoveredHosts.find((name) => loaded.current.shownByHost.has(name)) ??
    [...uncoveredNames.slice(0, LOOKUPS_MAX), ...uncoveredHosts.slice(0, LOOKUPS_MAX)].find(leadsToBoth)
  );
}
