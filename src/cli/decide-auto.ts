/** Decides what `auto` means when a trial is founded. See profile/auto-values.ts. */
import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { PROTOCOLS } from '../base/index.ts';
import { mkdirRecursive, platform } from '../io/platform/index.ts';
import {
  AUTO_KEYS,
  firstStartFile,
  firstStartText,
  markerText,
  profileIn,
  readDecisions,
  validateProfile,
  valueAt,
  type AutoKey,
  type ProfileRequest,
} from '../profile/index.ts';

type IsListening = (host: string, port: number) => Promise<boolean>;

const RETRY_MS = 200;

/** `requests`: those of both servers. Returns the lines that explain what the pair does not get. */
export async function decideAutoValues(
  requests: readonly ProfileRequest[],
  isListening: IsListening,
): Promise<string[]> {
  const { trial, home = '' } = requests[0] ?? {};
  if (trial === undefined) return [];
  const sides = await Promise.all(
    requests.map((request) => validateProfile({ ...request, trial: undefined })),
  );
  const profiles = sides.map((side) => profileIn(side, home));
  const isAuto = (key: string): boolean[] => sides.map(({ auto }) => auto.some((one) => one.key === key));
  const stored = await Promise.all(profiles.map(({ store }) => readdir(store.path).catch(() => [])));
  if (stored.flat().length > 0) {
    // Once both profiles have said auto, any other value in them is the operator's choice.
    for (const one of await readDecisions(trial))
      if (one.overrides && isAuto(one.key).every(Boolean)) await writeFile(one.file, markerText(one));
    return [];
  }

  const lines: string[] = [];
  const decided: AutoKey[] = [];
  const turnedOn = new Set<string>();
  for (const one of AUTO_KEYS) {
    const { key, value, listener } = one;
    const isWanted =
      (listener === undefined || isAuto(key).some(Boolean)) &&
      (one.needs === undefined || turnedOn.has(one.needs));
    const addresses =
      isWanted && listener !== undefined ? profiles.map(({ listeners }) => listeners[listener]) : [];
    const why = await whyNotFree(addresses, isListening);
    if (why !== null && listener !== undefined)
      lines.push(
        `This pair gets no ${PROTOCOLS[listener].title} listener, because ${why}.`,
        `A later start does not add one. To get it, set ${key} to true in both profiles.`,
      );
    const isOn = isWanted && why === null;
    if (isOn) decided.push(one);
    if (isAuto(key).every((is, n) => (is ? isOn : valueAt(profiles[n], key.split('.')) === value)))
      turnedOn.add(key);
  }
  await record(trial, decided);
  return lines;
}

/** The other server may read or write the file in the same moment. */
async function record(trial: string, decided: readonly AutoKey[]): Promise<void> {
  const file = firstStartFile(trial);
  const draft = `${file}.${process.pid}`;
  await mkdirRecursive(trial, mkdir);
  await writeFile(draft, firstStartText(decided));
  await platform.rename(draft, file);
}

async function whyNotFree(
  addresses: readonly Readonly<{ host: string; port: number }>[],
  isListening: IsListening,
): Promise<string | null> {
  if (new Set(addresses.map(({ port }) => port)).size < addresses.length)
    return 'both profiles have the same port';
  for (const { host, port } of addresses)
    // The other server may be trying the port in the same moment.
    if ((await isListening(host, port)) && (await sleep(RETRY_MS).then(() => isListening(host, port))))
      return `another program uses port ${port}`;
  return null;
}
