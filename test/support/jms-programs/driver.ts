/**
 * One JVM that runs generated programs with ActiveMQ's client, and has an ActiveMQ of its own. A line of its input has steps
 * with `|` between them. A line of its output has the name of a run, and then `fault`, `end`, or a step's number with an observation.
 */
import { execFile } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { freePorts } from '../free-ports.ts';
import { ClientProcess } from '../processes/client-process.ts';
import { scratchDirectory } from '../scratch-directory.ts';
import { stepText, type Options, type Step } from './program.ts';

const JARS = [
  ...['client', 'broker', 'kahadb-store', 'protobuf', 'openwire-legacy', 'stomp', 'ra'].map(
    (part) => `activemq-${part}`,
  ),
  ...['jms_1.1_spec', 'j2ee-management-1.1-spec', 'j2ee-connector-1.5-spec', 'jta-1.2-spec'].map(
    (part) => `geronimo-${part}`,
  ),
  ...['hawtbuf', 'slf4j-api', 'slf4j-nop'],
].map((name) => `/usr/share/java/${name}.jar`);
const JVM = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC'];

/** `fields`: those of a message, an exception or a broken rule. */
export type Observation = Readonly<{ step: number; fields: Readonly<Record<string, string>> }>;

/** `atFault`: it has come to the frame of its fault. Call `faultIsOver` then, or after the takeover. */
export type Run = Readonly<{
  atFault: Promise<void>;
  faultIsOver: () => void;
  ended: Promise<Observation[]>;
}>;

export class Driver {
  readonly activeMqPort: number;
  readonly #process: ClientProcess;
  readonly #readers = new Map<string, (words: readonly string[]) => void>();
  #runs = 0;

  private constructor(process: ClientProcess, activeMqPort: number) {
    this.activeMqPort = activeMqPort;
    this.#process = process;
    process.onLine((line) => {
      const [name = '', ...words] = line.split('\t');
      this.#readers.get(name)?.(words);
    });
  }

  static async start(): Promise<Driver> {
    const [directory, port] = [await scratchDirectory('driver'), await freePorts(2)];
    const sources = readdirSync(import.meta.dirname).filter((name) => name.endsWith('.java'));
    const path = ['-cp', [directory, ...JARS].join(':')];
    const flags = [...JVM.map((flag) => `-J${flag}`), '-proc:none', '-d', directory];
    await promisify(execFile)('javac', [...flags, ...path, ...sources], { cwd: import.meta.dirname });
    const process = new ClientProcess([
      'java',
      ...JVM,
      ...path,
      'Driver',
      join(directory, 'data'),
      `${port}`,
    ]);
    await process.waitForLine('ready');
    return new Driver(process, port);
  }

  run(steps: readonly Step[], ports: readonly number[], terms: Options): Run {
    const name = `${'frame' in terms ? 'fault' : 'compared'}${(this.#runs += 1)}x`;
    const observations: Observation[] = [];
    const on: Record<string, () => void> = {};
    const atFault = new Promise<void>((resolve) => (on['fault'] = resolve));
    const ended = new Promise<Observation[]>((resolve, reject) => {
      on['end'] = () => resolve(observations);
      void this.#process.ended.then(() => reject(new Error(`the JVM has ended: ${this.#process.stderr}`)));
    });
    this.#readers.set(name, ([first = '', ...pairs]) => {
      const fields = Object.fromEntries(pairs.map((pair) => pair.split(/=(.*)/s, 2)));
      if (first in on) on[first]?.();
      else observations.push({ step: Number(first), fields });
    });
    const run = { verb: 'run', name, options: { ports: ports.join(), ...terms } };
    this.#process.writeLine([run, ...steps].map((step) => stepText(step, '\t')).join('|'));
    return {
      atFault: Promise.race([atFault, ended.then(() => undefined)]),
      faultIsOver: () => this.#process.writeLine(`over\t${name}`),
      ended,
    };
  }
}
