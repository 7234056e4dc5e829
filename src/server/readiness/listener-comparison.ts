/** Evaluates the need `listeners`: whether this server's listeners would accept the clients of the other server. */
import { createHash, type X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import * as z from 'zod';
import { otherServer, required } from '../../base/index.ts';
import type { UnmetNeed } from '../../core/pair/index.ts';
import {
  enabledListeners,
  identityFor,
  nameOf,
  ownTls,
  plainAddress,
  type Certificates,
  type ServerIdentity,
} from '../../io/net/index.ts';
import { isLoopbackHost, type Profile } from '../../profile/index.ts';
import { accepts } from '../clients/address-monitor.ts';

/** `issuer`: the highest authority of its chain, which clients usually trust. */
const identitySchema = z.object({
  isForServers: z.boolean(),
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
  /** Clients can verify this server under the name by which they know it. */
  coversClientHost: z.boolean(),
});

export const listenersSchema = z.object({
  /** `peer.clientHost`, and `peer.host`: the names of the server that gets this. */
  yourClientHost: z.string(),
  yourHost: z.string(),
  sockets: z.array(z.object({ name: z.string(), host: z.string(), port: z.number() })),
  tls: z.array(tlsSchema),
});

export type ListenersReport = z.infer<typeof listenersSchema>;
type TlsReport = z.infer<typeof tlsSchema>;
type IdentityReport = z.infer<typeof identitySchema>;
type Lack = Omit<UnmetNeed, 'need'>;

export type OwnListeners = Readonly<{
  /** The profile at the start, and that of the next start. */
  profile: Profile;
  next: Profile;
  certificates: ReadonlyMap<string, Certificates>;
  now: number;
}>;

/** Only so many names are looked up for one comparison. */
const LOOKUPS_MAX = 20;

/** Leaves out what the next start changes, so that the servers can be restarted for that one after the other. */
function lastingListeners({ profile, next }: OwnListeners) {
  const settingsIn = ({ listeners, tls }: Profile) =>
    enabledListeners(listeners).map((config) => ({ config, tls: ownTls(config, tls)?.options ?? tls }));
  const later = settingsIn(next);
  return settingsIn(profile)
    .filter((one) => later.some((other) => isDeepStrictEqual(one, other)))
    .map(({ config }) => config);
}

/** `clientHost`: the name under which clients know this server; empty if the profiles don't have it. */
export function listenersReportOf(own: OwnListeners, clientHost: string): ListenersReport {
  const sockets = lastingListeners(own).map(({ name, host, port }) => ({ name, host, port }));
  const tls = [...new Set(own.certificates.values())].map((certificates) => {
    const { clientAuthorities, ...loaded } = contentOf(certificates.current);
    return {
      ...loaded,
      listeners: sockets
        .map(({ name }) => name)
        .filter((name) => own.certificates.get(name) === certificates),
      clientAuthorities: clientAuthorities.flatMap(({ until, ...authority }) =>
        until > own.now ? [authority] : [],
      ),
      clientCertificates: certificates.clientCertificates,
      coversClientHost: clientHost !== '' && covers(certificates, clientHost),
    };
  });
  const { peer } = own.profile;
  return { yourClientHost: peer.clientHost, yourHost: peer.host, sockets, tls };
}

const reportOf = ({ isForServers, issuers }: ServerIdentity): IdentityReport => ({
  isForServers,
  issuer: required(issuers.at(-1), 'an issuer'),
});

const parsedContent = ({ identity, identitiesByHost, clientAuthorities }: Certificates['current']) => ({
  names: Array.from(
    identity.certificate.subjectAltName?.matchAll(/(?:DNS|IP Address):([^,"]+)/g) ?? [],
    ([, name = '']) => name,
  ),
  usual: reportOf(identity),
  sni: [...identitiesByHost].flatMap(([host, one]) =>
    hasName(one, host) ? [{ host, ...reportOf(one) }] : [],
  ),
  clientAuthorities: clientAuthorities.map((authority) => ({
    name: nameOf(authority.subject),
    key: keyDigestOf(authority),
    until: Date.parse(authority.validTo),
  })),
});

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

/** Parsing hundreds of authorities takes too long to repeat it each second. */
const contents = new WeakMap<Certificates['current'], ReturnType<typeof parsedContent>>();

function contentOf(loaded: Certificates['current']): ReturnType<typeof parsedContent> {
  const content = contents.get(loaded) ?? parsedContent(loaded);
  contents.set(loaded, content);
  return content;
}

const hasName = ({ certificate }: ServerIdentity, host: string): boolean =>
  (isIP(host) === 0
    ? certificate.checkHost(host.replace(/^\*/, 'any'))
    : certificate.checkIP(host.replace(/%.*/, ''))) !== undefined;

const covers = ({ current }: Certificates, host: string): boolean =>
  hasName(identityFor(current, host), host);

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
export function whyListenersDiffer(comparison: Comparison): Lack | null {
  const { own, theirs, certificates } = comparison;
  for (const socket of own.sockets) {
    const tlsOf = ({ tls }: ListenersReport) => tls.find(({ listeners }) => listeners.includes(socket.name));
    const [ownTlsReport, theirTls, loaded] = [tlsOf(own), tlsOf(theirs), certificates.get(socket.name)];
    const lack =
      socketLack(comparison, socket) ??
      (ownTlsReport && theirTls && loaded && tlsLack(comparison, loaded, ownTlsReport, theirTls));
    if (lack) return lack;
  }
  return null;
}

const floatingOf = ({ addresses }: Profile): string[] =>
  Object.values(addresses).map(({ address }) => plainAddress(address));

function socketLack(
  { profile, theirs, isStandby, ownAddresses, addressesOf }: Comparison,
  { name, host, port }: ListenersReport['sockets'][number],
): Lack | null {
  const other = otherServer(profile.server);
  const their = theirs.sockets.find((one) => one.name === name);
  if (their === undefined) return null;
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

function tlsLack(
  comparison: Comparison,
  loaded: Certificates,
  own: TlsReport,
  their: TlsReport,
): Lack | null {
  const { profile, isStandby } = comparison;
  const [other, { section }] = [otherServer(profile.server), loaded];
  const reload = `on the ${profile.server}, then run lockstep reload there`;
  if (isStandby && own.clientCertificates !== their.clientCertificates)
    return {
      why: `${section}.clientCertificates is ${own.clientCertificates} here, and ${their.clientCertificates} on the ${other}`,
      remedy: 'run lockstep apply --restart on either server',
    };
  const authority = their.clientAuthorities.find(
    (one) => !own.clientAuthorities.some(({ key }) => key === one.key),
  );
  if (authority !== undefined && own.clientCertificates !== 'none')
    return {
      why: `the ${other} accepts client certificates from ${authority.name}, and this server does not`,
      remedy: `add that authority to ${section}.clientCaFile ${reload}. Or remove it on the ${other}`,
    };
  const name = uncoveredName(comparison, loaded, their);
  if (name !== undefined)
    return {
      why: `TLS clients can verify the ${other}, but this server has no certificate for ${name}`,
      remedy: `install a certificate with that name ${reload}`,
    };
  const { current } = loaded;
  const shown = [
    { what: `${section}.certificateFile`, identity: current.identity, theirs: their.usual },
    ...their.sni
      .filter(({ host }) => covers(loaded, host))
      .map((theirs) => ({
        what: `the certificate for ${theirs.host}`,
        identity: identityFor(current, theirs.host),
        theirs,
      })),
  ];
  for (const { what, identity, theirs } of shown) {
    if (theirs.isForServers && !identity.isForServers)
      return {
        why: `${what} is not meant for servers`,
        remedy: `install one with the purpose serverAuth ${reload}`,
      };
    if (isStandby && !identity.issuers.some((issuer) => isSameIssuer(issuer, theirs.issuer))) {
      const [ownName, theirName] = [reportOf(identity).issuer.name, theirs.issuer.name];
      return {
        why: `the chain of ${what} leads to ${ownName}, and that of the ${other} to ${ownName === theirName ? 'another authority of that name' : theirName}`,
        remedy: `install a certificate from the same authority, with its whole chain, ${reload}`,
      };
    }
  }
  return null;
}

const isSameIssuer = (a: IdentityReport['issuer'], b: IdentityReport['issuer']): boolean =>
  a.name === b.name && (a.keyId === b.keyId || a.keyId === '' || b.keyId === '');

/** Returns a name with which clients would come to this server, and which only the other one has a certificate for. */
function uncoveredName(
  { profile, theirs, ownAddresses, addressesOf }: Comparison,
  loaded: Certificates,
  { names, sni, coversClientHost }: TlsReport,
): string | undefined {
  const { yourClientHost, yourHost } = theirs;
  if (coversClientHost && yourClientHost !== '' && !covers(loaded, yourClientHost)) return yourClientHost;
  const leadsTo = (name: string, hosts: readonly string[]): boolean =>
    hosts.includes(name) || hosts.flatMap(addressesOf).some((address) => addressesOf(name).includes(address));
  const theirHosts = [profile.peer.clientHost, profile.peer.host];
  const isTheirName = (name: string): boolean => name === profile.peer.clientHost && name !== yourClientHost;
  const leadsHere = (name: string): boolean =>
    !isTheirName(name) && leadsTo(name, [...floatingOf(profile), ...ownAddresses, yourClientHost, yourHost]);
  const uncovered = (all: readonly string[]): string[] =>
    all.filter((name) => !covers(loaded, name)).slice(0, LOOKUPS_MAX);
  // The usual certificate has the other server's own names too. Those in the directory are rarely its own.
  return (
    uncovered(names).find(leadsHere) ??
    uncovered(sni.map(({ host }) => host)).find((name) => leadsHere(name) || !leadsTo(name, theirHosts))
  );
}
