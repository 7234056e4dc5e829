/**
 * Plans the replacement of a server's machine: on the survivor, what the new machine needs; on the new machine, its
 * files. Nothing is written here. Source: docs/operate/replace.md.
 */
import { dirname, join, relative } from 'node:path';
import { otherServer, SERVERS, type ServerName } from '../base/index.ts';
import { authorityFiles, expiryFor, isSignedBy } from '../io/certificates/index.ts';
import {
  applyChanges,
  generationFileOf,
  InvalidProfileError,
  loadProfile,
  profileKeysOf,
  readTextFile,
  valueAt,
  type Profile,
  type ProfileChange,
} from '../profile/index.ts';
import { answersError, whyNoShare, whyNotHere } from './answers.ts';
import { interfaceFor } from './floating-address.ts';
import type { Machine } from './machine.ts';
import { OPEN, SECRET, serverEnvFile, type PairDirectories, type PlannedFile } from './plan.ts';
import {
  foreignFiles,
  hasCertificate,
  hasOutdatedCopy,
  issuedFiles,
  readAuthority,
  textOf,
  type PairProfiles,
  presentChoices,
} from './renew-certificates.ts';
import type { Replacement } from './replacement-file.ts';

type ProfileLocation = Pick<Replacement, 'directory' | 'home' | 'kind'>;

/** `address`, `clientAddress`: of the new machine, if they differ from those of the old one. */
export type ReplacementRequest = ProfileLocation &
  Readonly<{ server: ServerName; address?: string | undefined; clientAddress?: string | undefined }>;

export type ReplacementPlan = Readonly<{
  replacement: Omit<Replacement, 'generation'>;
  profiles: PairProfiles;
  /** The new certificate and key, for the survivor's disk, from which a backup with profiles takes them. */
  copies: readonly PlannedFile[];
  /** The survivor has the key of the pair's authority, and may send it. */
  sendsKey: boolean;
  /** Sentences for the operator. */
  notes: readonly string[];
}>;

const fileOf = ({ directory, kind }: ProfileLocation, server: ServerName): string =>
  join(directory, server, `${kind}.yaml`);

const profileFrom = (location: ProfileLocation, server: ServerName, text: string): Promise<Profile> =>
  loadProfile({
    file: fileOf(location, server),
    server,
    home: location.home,
    sets: [],
    purpose: 'look',
    text,
  });

async function both<T>(of: (server: ServerName) => Promise<T>): Promise<Record<ServerName, T>> {
  return { primary: await of('primary'), secondary: await of('secondary') };
}

function edited(file: string, text: string, changes: readonly ProfileChange[]): string {
  const next = applyChanges(file, text, changes);
  if (typeof next === 'string') return next;
  throw new InvalidProfileError([next]);
}

/** Returns the keys that match and have a text, with that text. */
const textsOf = (profile: Profile, keys: RegExp): ProfileChange[] =>
  profileKeysOf(profile).flatMap(({ key, path }) => {
    const value = valueAt(profile, path);
    return keys.test(key) && typeof value === 'string' && value !== '' ? [{ key, value }] : [];
  });

/** The keys of files that an operator provides: certificates, keys and passwords. */
const FILE_KEYS = /File$/;
const OWN_HOSTS = /^(?:backchannel|admin|web|listeners\..+)\.host$/;

const isBelow = (directory: string, path: string): boolean => path.startsWith(`${directory}/`);

export async function planReplacement(request: ReplacementRequest): Promise<ReplacementPlan> {
  const { server, directory, home, kind } = request;
  const before = await both((name) => readTextFile(fileOf(request, name)));
  const changes = addressChanges(request, await both((name) => profileFrom(request, name, before[name])));
  const texts = await both(async (name) => edited(fileOf(request, name), before[name], changes[name]));
  const profiles = await both((name) => profileFrom(request, name, texts[name]));
  const authority = authorityFiles(directory);
  const { files, notes, hasKey, copies, outdated } = await certificateFor(request, profiles);
  const named = textsOf(profiles[server], FILE_KEYS).flatMap(({ value }) =>
    outdated.includes(value) ? [] : value,
  );
  const found = new Map<string, string>();
  for (const path of [authority.certificate, authority.elsewhere, ...named]) {
    const text = isBelow(directory, path) && path !== authority.key ? await textOf(path) : null;
    if (text) found.set(path, text);
  }
  for (const { path, text } of files) if (isBelow(directory, path)) found.set(path, text);
  const carried = [...found].map(([path, text]) => ({
    path: relative(directory, path),
    text,
    isPublic: [authority.certificate, ...SERVERS.map((name) => profiles[name].tls.certificateFile)].includes(
      path,
    ),
  }));
  return {
    replacement: { server, kind, directory, home, profiles: texts, files: carried },
    profiles,
    copies,
    sendsKey: hasKey && !found.has(authority.elsewhere),
    notes,
  };
}

function addressChanges(
  { server, address, clientAddress }: ReplacementRequest,
  profiles: PairProfiles,
): Record<ServerName, ProfileChange[]> {
  const { host, clientHost } = profiles[otherServer(server)].peer;
  const taken = [profiles[server].peer.host, profiles[server].peer.clientHost];
  for (const [flag, value] of Object.entries({ address, 'client-address': clientAddress }))
    if (value !== undefined && value !== host && taken.includes(value))
      throw answersError([`--${flag}: ${value} is the address of the ${otherServer(server)}`]);
  const next = {
    host: address ?? host,
    clientHost: clientAddress ?? (clientHost === host ? address : undefined),
  };
  const changed = (key: string, old: string, value = old): ProfileChange[] =>
    value === old ? [] : [{ key, value }];
  const own = textsOf(profiles[server], OWN_HOSTS).flatMap(({ key, value }) => {
    const isForClients = /^(?:web|listeners)\./.test(key) && value === (clientHost || host);
    if (isForClients) return changed(key, value, next.clientHost ?? (value === host ? next.host : value));
    return value === host ? changed(key, value, next.host) : [];
  });
  const other = [
    ...changed('peer.host', host, next.host),
    ...changed('peer.clientHost', clientHost, next.clientHost),
  ];
  return server === 'primary' ? { primary: own, secondary: other } : { primary: other, secondary: own };
}

/** `files`: for the new machine. `outdated`: the paths of files that it must not get as they are. */
type CertificatePlan = Pick<ReplacementPlan, 'copies' | 'notes'> &
  Readonly<{ files: readonly Omit<PlannedFile, 'mode'>[]; outdated: readonly string[]; hasKey: boolean }>;

/** Issues a certificate if the pair's authority can. Otherwise the new machine shares that of the survivor. */
async function certificateFor(
  { server, directory }: ReplacementRequest,
  profiles: PairProfiles,
): Promise<CertificatePlan> {
  const [{ tls }, own] = [profiles[server], profiles[otherServer(server)]];
  const authority = await readAuthority(directory).catch(() => null);
  const isOutdated = await hasOutdatedCopy(directory, own, profiles[server]);
  const outdated = isOutdated ? [tls.certificateFile, tls.keyFile] : [];
  const nothing = { files: [], copies: [], notes: [], outdated, hasKey: authority !== null };
  if (!hasCertificate(profiles[server])) return nothing;
  const hasOwnPaths = tls.certificateFile !== own.tls.certificateFile && tls.keyFile !== own.tls.keyFile;
  if (authority !== null) {
    const foreign = await Promise.all([tls, own.tls].map((one) => foreignFiles(one, authority.certificate)));
    if (foreign.flat().length === 0) {
      const files = issuedFiles(authority, profiles[server], profiles, await presentChoices(profiles));
      const isKept = hasOwnPaths && files.every(({ path }) => dirname(path) === join(directory, server));
      return { ...nothing, files, copies: isKept ? files : [] };
    }
  }
  const host = own.peer.clientHost || own.peer.host;
  for (const source of isOutdated ? [own.tls] : [tls, own.tls]) {
    const [certificate, key] = await Promise.all([textOf(source.certificateFile), textOf(source.keyFile)]);
    if (!certificate || !key || (expiryFor(certificate, host) ?? 0) <= Date.now()) continue;
    const files = [
      { path: tls.certificateFile, text: certificate },
      { path: tls.keyFile, text: key },
    ];
    return {
      ...nothing,
      files,
      notes: [`The new machine gets a copy of ${source.certificateFile} and its key.`],
    };
  }
  const note = `This machine has no certificate for ${host}, and can't issue one. Get one for the new machine before you start it`;
  const text = (await textOf(own.tls.certificateFile)) ?? '';
  if (!isSignedBy((await textOf(authorityFiles(directory).certificate)) ?? '', text))
    return { ...nothing, notes: [`${note} (docs/operate/replace.md).`] };
  return {
    ...nothing,
    // `lockstep certificates` takes the further names and the type of key from it.
    files: hasOwnPaths ? [{ path: own.tls.certificateFile, text }] : [],
    notes: [`${note}: run lockstep certificates --ca-key <file> there.`],
  };
}

/** Returns the profiles with the paths that they have on the survivor. */
export const profilesOfReplacement = (replacement: Replacement): Promise<PairProfiles> =>
  both((name) => profileFrom(replacement, name, replacement.profiles[name]));

export type NewMachine = Readonly<{
  files: readonly PlannedFile[];
  /** Paths that the profile names, and that this machine does not have. */
  missing: readonly string[];
}>;

/** Rejects with `SetupError` if this machine can't be that server. */
export async function planNewMachine(
  replacement: Replacement,
  directories: PairDirectories,
  machine: Machine,
): Promise<NewMachine> {
  const { server, kind, generation } = replacement;
  const location = { ...directories, kind };
  const before = await profilesOfReplacement(replacement);
  const texts = await both(async (name) =>
    edited(fileOf(location, name), replacement.profiles[name], [
      ...movedFiles(before[name], replacement.directory, location.directory),
      ...(name === server ? renamedInterfaces(before[name], machine) : []),
    ]),
  );
  const profile = await profileFrom(location, server, texts[server]);
  const elsewhere = await whyNotHere(before[otherServer(server)].peer.host, server, machine);
  const issues = [
    elsewhere && `${elsewhere}. Give it that address, or run lockstep replace again with --address`,
    profile.lock.kind === 'share' ? await whyNoShare(dirname(profile.lock.file), machine) : null,
  ].filter((issue) => issue !== null);
  if (issues.length > 0) throw answersError(issues);
  const files = [
    ...SERVERS.map((name) => ({ path: fileOf(location, name), text: texts[name], mode: SECRET })),
    ...replacement.files.map(({ path, text, isPublic }) => ({
      path: join(location.directory, path),
      text,
      mode: isPublic ? OPEN : SECRET,
    })),
    { path: generationFileOf(fileOf(location, server)), text: `${generation}\n`, mode: OPEN },
    serverEnvFile(server, directories),
  ];
  const named = textsOf(profile, /File$|\.sniDirectory$/).map(({ value }) => value);
  const isMissing = (path: string): boolean =>
    !files.some((file) => file.path === path) && !machine.exists(path);
  return { files, missing: [...new Set(named)].filter(isMissing) };
}

const movedFiles = (profile: Profile, from: string, to: string): ProfileChange[] =>
  textsOf(profile, FILE_KEYS)
    .filter(({ value }) => from !== to && isBelow(from, value))
    .map(({ key, value }) => ({ key, value: join(to, relative(from, value)) }));

const renamedInterfaces = ({ addresses }: Profile, machine: Machine): ProfileChange[] =>
  Object.entries(addresses).flatMap(([name, one]) => {
    const here = interfaceFor(one.address.replace(/\/.*/, ''), one.interface, machine);
    return here === one.interface ? [] : [{ key: `addresses.${name}.interface`, value: here }];
  });
