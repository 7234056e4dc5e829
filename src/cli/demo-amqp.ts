/**
 * The AMQP listener and the backoff of the demo pair. An upgrade must open no port and raise no format, so the shipped
 * profiles leave both off. When `lockstep pair` or scripts/server.sh founds a pair with one of them, it leaves a file
 * beside the stores, and every command then reads the profiles as if they were on.
 */
import { existsSync } from 'node:fs';
import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Profile } from '../profile/index.ts';
import { platform } from '../io/platform/index.ts';

export type DemoTarget = Readonly<{ profile: string; kind: string; home: string }>;

const RETRY_MS = 200;
/** By the name of the file. */
const EXTRAS = {
  'amqp-enabled': { what: 'an AMQP listener', set: 'listeners.amqp.enabled=true' },
  'backoff-enabled': { what: 'redelivery with backoff', set: 'queueSettings.*.redeliveryDelay?=1000' },
} as const;

/** Null for a user's own profile, and for enterprise servers. */
const directoryOf = ({ profile, kind, home }: DemoTarget): string | null =>
  /^haprofile[12]$/.test(profile) && kind === 'peer' ? join(home, profile) : null;

/** Returns the entries that come before those of `--set`. */
export function demoSets(target: DemoTarget): readonly string[] {
  const directory = directoryOf(target);
  return Object.entries(EXTRAS).flatMap(([name, { set }]) =>
    directory !== null && existsSync(join(directory, name)) ? [set] : [],
  );
}

async function enable(directory: string, name: keyof typeof EXTRAS): Promise<void> {
  await mkdir(directory, { recursive: true });
  const text = `While this file exists, the demo pair has ${EXTRAS[name].what}. To turn it off, stop the pair and delete the file.\n`;
  await writeFile(join(directory, name), text);
}

/** Gives a new pair backoff, and the listener if it can. Returns the port that prevents that; null if there is none. */
export async function offerDemoAmqp(
  target: DemoTarget,
  profiles: readonly Pick<Profile, 'store' | 'listeners'>[],
  isListening: (host: string, port: number) => Promise<boolean>,
): Promise<number | null> {
  const directory = directoryOf(target);
  const stored = await Promise.all(profiles.map(({ store }) => readdir(store.path).catch(() => [])));
  if (directory === null || stored.flat().length > 0) return null;
  const listeners = profiles.map((profile) => profile.listeners.amqp);
  let taken: number | null = null;
  for (const { host, port } of listeners)
    // The other server may be trying the port in the same moment.
    if ((await isListening(host, port)) && (await sleep(RETRY_MS).then(() => isListening(host, port))))
      taken ??= port;
  // A profile that was edited before the listener existed gives both servers the same port.
  const isSame = new Set(listeners.map(({ port }) => port)).size < listeners.length;
  // A pair that is founded with the listener has backoff anyway.
  const [on, off] =
    isSame || taken !== null
      ? (['backoff-enabled', 'amqp-enabled'] as const)
      : (['amqp-enabled', 'backoff-enabled'] as const);
  await platform.remove(join(directory, off), { force: true });
  await enable(directory, on);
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
