/** Starts the Java program with ActiveMQ's jars, and gives it one command at a time. See java/Mover.java. */
import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { createInterface } from 'node:readline';
import { projectDirectory } from '../../profile/index.ts';
import { MoveError, moveErrors, obstacleText, stopped } from './errors.ts';
import { addressesIn, type MoveFile } from './move-file.ts';

const DEBIAN_JARS = [
  ...['activemq-client', 'geronimo-jms_1.1_spec', 'geronimo-j2ee-management-1.1-spec'],
  ...['hawtbuf', 'slf4j-api'],
].map((name) => `/usr/share/java/${name}.jar`);
/** After these, no other command could succeed. */
const FINAL_OBSTACLES = ['unreachable', 'login', 'keys', 'swapped', 'unfinished', 'receipts'];
const ERROR_CHARACTERS_MAX = 2_000;

export type MoveTerms = Readonly<{
  isBack: boolean;
  isDryRun: boolean;
  /** The move counts as complete even without ActiveMQ's own counts. */
  mayBeUnchecked: boolean;
  timeoutMs: number;
  /** The name of the queue for the receipts, in both brokers. */
  receipts: string;
  activemqHome: string | undefined;
}>;

/**
 * `started`: the command starts, or starts again. `known`: so many messages had moved before an interruption. `space`: needs
 * the numbers of messages and bytes that a queue can take. `obstacle`: has the kind of the reason with which it ends.
 */
export type MoverEvents = Partial<
  Record<'started' | 'item' | 'moved' | 'known' | 'left' | 'obstacle', (words: string[]) => void> & {
    space: (queue: string) => Promise<readonly number[]>;
  }
>;

const javaError = (why: string): MoveError => new MoveError('LS_MOVE_JAVA', moveErrors.LS_MOVE_JAVA(why));

function classPathOf(home = process.env['ACTIVEMQ_HOME']): string {
  if (home === undefined && DEBIAN_JARS.every((jar) => existsSync(jar))) return DEBIAN_JARS.join(delimiter);
  const base = home ?? '/opt/activemq';
  const found = [join(base, 'lib'), base].find(
    (one) =>
      existsSync(join(one, '.')) && readdirSync(one).some((name) => /^activemq-(client|all)\b/.test(name)),
  );
  if (found === undefined) throw javaError(`there is no activemq-client.jar in ${join(base, 'lib')}`);
  return join(found, '*');
}

export class JavaMover {
  /** Gets the events that come after their command has ended. */
  onMoved: MoverEvents['moved'];
  readonly #process: ChildProcessWithoutNullStreams;
  readonly #lines: AsyncIterator<string, undefined>;
  readonly #ended: Promise<string>;

  constructor(file: MoveFile, { activemqHome, ...terms }: MoveTerms) {
    const { JAVA_HOME: home } = process.env;
    const java = home ? join(home, 'bin', 'java') : 'java';
    const program = join(projectDirectory, 'dist', 'mover', 'Mover.java');
    const flags = ['-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1', '-cp', classPathOf(activemqHome)];
    const child = (this.#process = spawn(java, [...flags, program]));
    let errors = '';
    child.stderr.setEncoding('utf8').on('data', (text: string) => (errors += text));
    // Its end is reported when the next line is missing.
    child.stdin.on('error', () => undefined);
    this.#ended = new Promise((resolve) => {
      child.once('error', ({ message }) => resolve(`can't run Java (${message})`));
      child.once('close', (code, signal) => {
        const said = errors.replace(/^SLF4J.*\n/gm, '').slice(0, ERROR_CHARACTERS_MAX);
        resolve(`Java has ended with ${code ?? signal}${said && `: ${said.trim()}`}`);
      });
    });
    this.#lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
    const sides = (['activemq', 'lockstep'] as const).flatMap((name) => {
      const { url, ...rest } = file[name];
      const values = { urls: addressesIn(url, terms.timeoutMs)?.join(' '), ...rest };
      return Object.entries(values).flatMap(([key, value]) => [`${name}.${key}`, value ?? '']);
    });
    const jmx = Object.entries(file.jmx ?? {}).flatMap(([key, value]) => [
      `jmx.${key}`,
      [value].flat().join(' '),
    ]);
    this.#write([...Object.entries(terms).flat(), ...sides, ...jmx]);
  }

  /** Returns null if the command is complete, otherwise why it is not. */
  async run(command: readonly (string | boolean)[], events: MoverEvents = {}): Promise<string | null> {
    this.#write(command);
    for (;;) {
      const { value: line } = await this.#lines.next();
      if (line === undefined) throw javaError(await this.#ended);
      // ActiveMQ's library may log here too.
      if (!line.startsWith('mover ')) continue;
      const [, event, ...words] = line
        .split(' ')
        .map((word) => decodeURIComponent(word.replaceAll('+', ' ')));
      const [first = '', second = ''] = words;
      if (event === 'done') return null;
      if (event === 'obstacle' && FINAL_OBSTACLES.includes(first)) throw stopped(obstacleText(first, second));
      if (event === 'obstacle') events.obstacle?.(words);
      if (event === 'obstacle') return obstacleText(first, second);
      if (event === 'waiting') console.error(`lost the connection to ${first}; trying again`);
      if (event === 'space') this.#write((await events.space?.(first)) ?? UNLIMITED);
      if (event === 'moved') (events.moved ?? this.onMoved)?.(words);
      if (event === 'started' || event === 'item' || event === 'known' || event === 'left')
        events[event]?.(words);
    }
  }

  /** Returns the items, or why there are none. */
  async list(
    ...command: ['queues' | 'subscriptions' | 'counts' | 'retained'] | ['filledQueues', string]
  ): Promise<string[][] | string> {
    const items: string[][] = [];
    return (await this.run(command, { item: (words) => void items.push(words) })) ?? items;
  }

  async close(): Promise<void> {
    this.#process.stdin.end();
    await this.#ended;
  }

  #write(words: readonly (string | number | boolean)[]): void {
    this.#process.stdin.write(`${words.map((word) => encodeURIComponent(word)).join(' ')}\n`);
  }
}

export const UNLIMITED = [Number.MAX_SAFE_INTEGER, Number.MAX_SAFE_INTEGER] as const;
