/**
 * Adds inbox services to the port `Programs`: a service with a `folder` becomes one, and all others are passed on
 * to the warden. The files are passed to one of the warden's programs, or published.
 */
import { errorText, type Clock, type Log } from '../../base/index.ts';
import type { Ended, ServiceOptions, Services } from '../../core/services/index.ts';
import type { Inbox, Program, ProgramEvents, Programs, TakenFile } from '../../ports/index.ts';
import { serviceFaults } from './faults.ts';
import { FolderMonitor, type Outcome } from './folder-monitor.ts';

export type FolderProgramsParts = Readonly<{
  programs: Programs;
  services: Services;
  clock: Clock;
  inboxOf: (options: ServiceOptions) => Inbox;
  /** How many bytes a message on this topic may have for clients to accept it. */
  roomIn: (topic: string) => number;
  /** Resolves when the message is committed, which may never happen. */
  publish: (topic: string, payload: Uint8Array) => Promise<void>;
  log: Log;
}>;

type Monitor = {
  readonly monitor: FolderMonitor;
  readonly options: ServiceOptions;
  /** The program as it was started; null while it is not running. */
  program: Program | null;
  /** Ends the wait for a program, or for a message to be committed. */
  settle: ((why: string | null) => void) | null;
  hasCommand: boolean;
};

const STOPPED = 'it was stopped';

export class FolderPrograms implements Programs {
  readonly #parts: FolderProgramsParts;
  readonly #monitors: ReadonlyMap<string, Monitor>;
  #events: ProgramEvents | null = null;

  constructor(parts: FolderProgramsParts) {
    this.#parts = parts;
    const folders = Object.entries(parts.services).filter(([, { folder }]) => folder !== '');
    this.#monitors = new Map(folders.map(([name, options]) => [name, this.#monitor(name, options)]));
  }

  open(given: Parameters<Programs['open']>[0], events: ProgramEvents): void {
    this.#events = events;
    this.#parts.programs.open(given, {
      ...events,
      begun: (name) => {
        if (!this.#monitors.has(name)) events.begun(name);
      },
      ended: (name, ending) => {
        const monitor = this.#monitors.get(name);
        if (monitor === undefined) return events.ended(name, ending);
        monitor.hasCommand = false;
        monitor.settle?.(ending.code === 0 ? null : ending.why);
      },
      lost: (why) => {
        for (const [name, monitor] of this.#monitors) {
          monitor.hasCommand = false;
          this.#stop(name, null);
        }
        events.lost(why);
      },
    });
  }

  now(): number {
    return this.#parts.programs.now();
  }

  allow(until: Readonly<Record<string, number>>): void {
    this.#parts.programs.allow(until);
    for (const [name] of this.#monitors)
      if ((until[name] ?? -Infinity) <= this.now())
        this.#stop(name, { code: null, why: 'this server may no longer run it', by: 'lease' });
  }

  hold(until: number): void {
    this.#parts.programs.hold(until);
  }

  begin(program: Program): void {
    const monitor = this.#monitors.get(program.name);
    if (monitor === undefined) return this.#parts.programs.begin(program);
    monitor.program = program;
    monitor.monitor.start(Number(program.variables['LOCKSTEP_TOKEN']));
    this.#events?.begun(program.name);
  }

  end(name: string, patienceMs: number): void {
    const monitor = this.#monitors.get(name);
    if (monitor === undefined || monitor.hasCommand) this.#parts.programs.end(name, patienceMs);
    this.#stop(name, { code: 0, why: STOPPED, by: 'order' });
  }

  check(program: Program, msMax: number): Promise<string | null> {
    return this.#parts.programs.check(program, msMax);
  }

  close(): Promise<void> {
    for (const [name] of this.#monitors) this.#stop(name, null);
    return this.#parts.programs.close();
  }

  /** `ending`: null if the end need not be reported. */
  #stop(name: string, ending: Ended | null): void {
    const monitor = this.#monitors.get(name);
    if (monitor === undefined || monitor.program === null) return;
    monitor.program = null;
    // A program that has a file may finish it. A message that is not committed yet is not waited for.
    if (!monitor.hasCommand) monitor.settle?.(STOPPED);
    void monitor.monitor.stop().then(() => {
      if (ending !== null) this.#events?.ended(name, ending);
    });
  }

  #monitor(name: string, options: ServiceOptions): Monitor {
    const { clock, inboxOf, log } = this.#parts;
    const inbox = inboxOf(options);
    const made: Monitor = {
      options,
      program: null,
      settle: null,
      hasCommand: false,
      monitor: new FolderMonitor({
        inbox,
        clock,
        handle: (file) => this.#handle(made, inbox, file),
        failed: (text) =>
          log.say({
            level: 'warn',
            code: 'LS_SERVICE_FOLDER',
            text: serviceFaults.LS_SERVICE_FOLDER(name, text),
          }),
      }),
    };
    return made;
  }

  async #handle(monitor: Monitor, inbox: Inbox, file: TakenFile): Promise<Outcome | null> {
    const { options, program } = monitor;
    if (program === null) return { why: STOPPED, concerns: 'perhaps all' };
    const outcome = new Promise<string | null>((settle) => (monitor.settle = settle));
    if (options.topic === '') {
      monitor.hasCommand = true;
      this.#parts.programs.begin({
        ...program,
        command: [...options.command, file.path],
        variables: { ...program.variables, LOCKSTEP_FILE: file.name },
      });
    } else {
      const topic = `${options.topic.replace(/\/+$/, '')}/${levelOf(file.name)}`;
      if (file.sizeBytes > this.#parts.roomIn(topic))
        return { why: 'it is larger than mqtt.packetSizeMax', concerns: 'never' };
      const bytes = await inbox.read(file).catch(errorText);
      if (bytes === null) return { why: 'it is still being written', concerns: 'not finished' };
      if (typeof bytes === 'string') return { why: `it can't be read: ${bytes}`, concerns: 'this one' };
      void this.#parts.publish(topic, bytes).then(() => monitor.settle?.(null));
    }
    const why = await outcome;
    monitor.settle = null;
    return why === null ? null : { why, concerns: 'perhaps all' };
  }
}

/**
 * Makes a file name usable as one level of a topic. MQTT forbids some of these characters there, and some
 * clients disconnect when they receive the others.
 */
const levelOf = (name: string): string =>
  name.replace(/[%+#/\u0000-\u001f\u007f-\u009f\ufffe\uffff]/g, (one) => encodeURIComponent(one));
