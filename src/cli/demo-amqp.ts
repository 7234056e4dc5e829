/**
 * The AMQP listener of the demo pair. An upgrade must open no port and raise no format, so the shipped profiles leave it
 * off. When `lockstep pair` or scripts/server.sh founds a pair with one of them, it leaves a file beside the stores, and every command then
 * reads the profiles as if the listener were on.
 */
import { existsSync } from 'node:fs';
import { mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Profile } from '../profile/index.ts';

export type DemoTarget = Readonly<{ profile: string; kind: string; home: string }>;

const RETRY_MS = 200;
const TEXT =
  'While this file exists, the demo pair has an AMQP listener. To turn it off, stop the pair and delete the file.\n';

/** Null for a user's own profile, and for enterprise servers. */
const fileOf = ({ profile, kind, home }: DemoTarget): string | null =>
  /^haprofile[12]$/.test(profile) && kind === 'peer' ? join(home, profile, 'amqp-enabled') : null;

/** Returns the entries that come before those of `--set`. */
export function demoSets(target: DemoTarget): readonly string[] {
  const file = fileOf(target);
  return file !== null && existsSync(file) ? ['listeners.amqp.enabled=true'] : [];
}

/** Decides whether a new pair has the listener. Returns the port that prevents this; null if there is none. */
export async function offerDemoAmqp(
  target: DemoTarget,
  profiles: readonly Pick<Profile, 'store' | 'listeners'>[],
  isListening: (host: string, port: number) => Promise<boolean>,
): Promise<number | null> {
  const file = fileOf(target);
  const stored = await Promise.all(profiles.map(({ store }) => readdir(store.path).catch(() => [])));
  if (file === null || stored.flat().length > 0) return null;
  const listeners = profiles.map((profile) => profile.listeners.amqp);
  let taken: number | null = null;
  for (const { host, port } of listeners)
    // The other server may be trying the port in the same moment.
    if ((await isListening(host, port)) && (await sleep(RETRY_MS).then(() => isListening(host, port))))
      taken ??= port;
  // A profile that was edited before the listener existed gives both servers the same port.
  const isSame = new Set(listeners.map(({ port }) => port)).size < listeners.length;
  if (isSame || taken !== null) await rm(file, { force: true });
  else {
    await mkdir(dirname(file), { recursive: true });
    await writeFile(file, TEXT);
  }
  return isSame ? null : taken;
}

/** `taken`: the result of `offerDemoAmqp`. */
export const amqpRefusedLines = (taken: number | null): string[] =>
  taken === null
    ? []
    : [
        `This pair gets no AMQP listener, because another program uses port ${taken}.`,
        'A later start does not add one. To get it, enable listeners.amqp in both profiles.',
      ];
