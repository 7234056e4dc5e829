/** Finds out whether this machine could start a program, without starting it. */
import { execFile } from 'node:child_process';
import { delimiter, join } from 'node:path';
import { whyNotExecutable } from '../../../../io/platform/index.ts';
import { access, open, readFile, stat } from '../../../../io/side-process/index.ts';

/** The kernel reads no more of a script's first line. */
const FIRST_LINE_BYTES = 256;
/** CAP_SETGID and CAP_SETUID, in the last two digits of a set. Source: capabilities(7). */
const MAY_CHANGE_USER = 0xc0;

async function whyNoProgram(program: string): Promise<string | null> {
  const isDirectory = (await stat(program).catch(() => null))?.isDirectory() === true;
  const why = isDirectory ? 'is a directory' : await whyNotExecutable(program, access);
  return why === null ? null : `${program} ${why}`;
}

async function firstLineOf(program: string): Promise<string> {
  const file = await open(program, 'r');
  const start = await file.read(FIRST_LINE_BYTES).finally(() => file.close());
  return start.toString().split('\n')[0] ?? '';
}

/** Returns null if the program and its interpreter are there. */
export async function whyNotRunnable(program: string): Promise<string | null> {
  const why = await whyNoProgram(program);
  if (why !== null) return why;
  // A program need not be readable.
  const line = await firstLineOf(program).catch(() => '');
  const [, interpreter, argument = ''] = /^#! *([^ \t]+)[ \t]*(.*)$/s.exec(line) ?? [];
  if (interpreter === undefined) return null;
  if (interpreter.endsWith('\r')) return `${program} has the line ends of Windows`;
  const isSearched = interpreter.endsWith('/env') && /^\w[\w.+-]*$/.test(argument);
  const places = isSearched
    ? (process.env['PATH'] ?? '/usr/bin:/bin').split(delimiter).map((directory) => join(directory, argument))
    : [interpreter];
  const isThere = (await Promise.all(places.map(whyNoProgram))).includes(null);
  return isThere ? null : `${program} needs ${isSearched ? argument : interpreter}, which is missing`;
}

/** Returns null if this process can start a program as that user. */
export async function whyNoUser(user: string): Promise<string | null> {
  const textOf = (file: string): Promise<string> => readFile(file, 'utf8').catch(() => '');
  const accounts = (await textOf('/etc/passwd')).split('\n').map((line) => line.split(':'));
  const id = accounts.find(([name, , number]) => name === user || number === user)?.[2] ?? (await idOf(user));
  if (id === null) return `there is no user ${user}`;
  const capabilities = /^CapEff:\s*\w*(\w\w)$/m.exec(await textOf('/proc/self/status'))?.[1] ?? 'ff';
  const mayChange = (Number.parseInt(capabilities, 16) & MAY_CHANGE_USER) === MAY_CHANGE_USER;
  return mayChange || Number(id) === process.getuid?.()
    ? null
    : `this server has no permission to run programs as ${user}`;
}

/** Starting a process stops a large server for a moment, so an answer is used for this long. */
const ID_MS = 300_000;
const ids = new Map<string, Readonly<{ id: Promise<string | null>; until: number }>>();

/** Asks the name service, which also knows the users of a directory. */
function idOf(user: string): Promise<string | null> {
  const known = ids.get(user);
  if (known !== undefined && performance.now() < known.until) return known.id;
  const id = new Promise<string | null>((settle) => {
    execFile('id', ['-u', '--', user], (failure, output) => settle(failure === null ? output.trim() : null));
  });
  ids.set(user, { id, until: performance.now() + ID_MS });
  return id;
}
