/**
 * Adds inbox services to the port `Programs`: a service with a `folder` becomes one, and all others are passed on
 * to the warden. The files are passed to one of the warden's programs, or published.
 */
import { errorText, type Clock, type Log } from '../../../base/index.ts';
import { isPermanent, type Refused } from '../../../core/broker/index.ts';
import type { ProcessExit } from '../core/index.ts';
import type {
  FolderObstacle,
  Inbox,
  InboxOptions,
  ProgramSpec,
  ProgramEvents,
  Programs,
  TakenFile,
} from '../ports/index.ts';
import { serviceErrors } from './errors.ts';
import { InboxService, type FileFailure } from './inbox-service.ts';

export type InboxProgramsDeps = Readonly<{
  programs: Programs;
  clock: Clock;
  inboxOf: (options: InboxOptions) => Inbox;
  /** How many bytes a message on this topic may have for clients to accept it. */
  payloadBytesMax: (topic: string) => number;
  /** Resolves with null when the message is committed, or with its refusal. Neither may ever happen. */
  publish: (topic: string, payload: Uint8Array) => Promise<Refused | null>;
  log: Log;
}>;

type Monitor = {
  readonly monitor: InboxService;
  options: InboxOptions;
  /** The program as it was started; null while it is not running. */
  program: ProgramSpec | null;
  /** Ends the wait for a program, or for a message to be committed. */
  settle: ((why: string | Refused | null) => void) | null;
  hasCommand: boolean;
  /** Set while its program is known to be missing. */
  missing: ProcessExit | null;
};

const STOPPED = 'it was stopped';
const TEST_MS_MAX = 5_000;

export class InboxPrograms implements Programs {
  readonly #deps: InboxProgramsDeps;
  /** The services that were last started as inbox services. */
  readonly #monitors = new Map<string, Monitor>();
  #events: ProgramEvents | null = null;

  constructor(deps: InboxProgramsDeps) {
    this.#deps = deps;
  }

  open(given: Parameters<Programs['open']>[0], events: ProgramEvents): void {
    this.#events = events;
    this.#deps.programs.open(given, {
      ...events,
      started: (name) => {
        if (!this.#monitors.has(name)) events.started(name);
      },
      exited: (name, exit) => {
        const monitor = this.#monitors.get(name);
        if (monitor === undefined) return events.exited(name, exit);
        monitor.hasCommand = false;
        if (exit.by !== 'missing') return monitor.settle?.(exit.code === 0 ? null : exit.why);
        // This is no failure of the file, so it stays where it is.
        monitor.missing = exit;
        monitor.settle?.(STOPPED);
        this.#stopInbox(name, exit);
      },
      lost: (why) => {
        for (const [name, monitor] of this.#monitors) {
          monitor.hasCommand = false;
          this.#stopInbox(name, null);
        }
        events.lost(why);
      },
    });
  }

  obstacleOf(name: string): FolderObstacle | null {
    return this.#monitors.get(name)?.monitor.obstacle ?? null;
  }

  now(): number {
    return this.#deps.programs.now();
  }

  setLeases(until: Readonly<Record<string, number>>): void {
    this.#deps.programs.setLeases(until);
    for (const [name] of this.#monitors)
      if ((until[name] ?? -Infinity) <= this.now())
        this.#stopInbox(name, { code: null, why: 'this server may no longer run it', by: 'lease' });
  }

  holdAddresses(until: number): void {
    this.#deps.programs.holdAddresses(until);
  }

  start(program: ProgramSpec): void {
    const { name, inbox } = program;
    const previous = this.#monitors.get(name);
    this.#monitors.delete(name);
    if (inbox === undefined) return this.#deps.programs.start(program);
    // The previous monitor knows which files were processed and could not be moved yet.
    const isSame =
      previous?.options.folder === inbox.folder && previous.options.settleTime === inbox.settleTime;
    const monitor = isSame ? previous : this.#monitor(name, inbox);
    this.#monitors.set(name, monitor);
    monitor.options = inbox;
    monitor.program = program;
    const begin = (): void => {
      monitor.missing = null;
      monitor.monitor.start(Number(program.variables['LOCKSTEP_TOKEN']));
      this.#events?.started(name);
    };
    const [path] = program.command;
    if (monitor.missing === null || path === undefined) return begin();
    // Otherwise the service would count as running until the next file.
    void this.healthCheck({ ...program, command: ['test', '-x', path] }, TEST_MS_MAX).then((why) => {
      if (monitor.program !== program) return;
      if (why === null) begin();
      else this.#stopInbox(name, monitor.missing);
    });
  }

  stop(name: string, timeoutMs: number): void {
    const monitor = this.#monitors.get(name);
    if (monitor === undefined || monitor.hasCommand) this.#deps.programs.stop(name, timeoutMs);
    this.#stopInbox(name, { code: 0, why: STOPPED, by: 'order' });
  }

  healthCheck(program: ProgramSpec, msMax: number): Promise<string | null> {
    return this.#deps.programs.healthCheck(program, msMax);
  }

  close(): Promise<void> {
    for (const [name] of this.#monitors) this.#stopInbox(name, null);
    return this.#deps.programs.close();
  }

  /** `exit`: null if the end need not be reported. */
  #stopInbox(name: string, exit: ProcessExit | null): void {
    const monitor = this.#monitors.get(name);
    if (monitor === undefined || monitor.program === null) return;
    monitor.program = null;
    // A program that has a file may finish it. A message that is not committed yet is not waited for.
    if (!monitor.hasCommand) monitor.settle?.(STOPPED);
    void monitor.monitor.stop().then(() => {
      if (exit !== null) this.#events?.exited(name, exit);
    });
  }

  #monitor(name: string, options: InboxOptions): Monitor {
    const { clock, inboxOf, log } = this.#deps;
    const inbox = inboxOf(options);
    const made: Monitor = {
      options,
      program: null,
      settle: null,
      hasCommand: false,
      missing: null,
      monitor: new InboxService({
        inbox,
        clock,
        handle: (file) => this.#handle(made, inbox, file),
        failed: (text) =>
          log.write({
            level: 'warn',
            code: 'LS_SERVICE_FOLDER',
            text: serviceErrors.LS_SERVICE_FOLDER(name, text),
          }),
      }),
    };
    return made;
  }

  async #handle(monitor: Monitor, inbox: Inbox, file: TakenFile): Promise<FileFailure | null> {
    const { options, program } = monitor;
    if (program === null) return { why: STOPPED, concerns: 'perhaps all' };
    const outcome = new Promise<string | Refused | null>((settle) => (monitor.settle = settle));
    // After a restart of the service, a late outcome must not count for another file.
    const { settle } = monitor;
    if (options.topic === '') {
      monitor.hasCommand = true;
      this.#deps.programs.start({
        ...program,
        checker: undefined,
        command: [...program.command, file.path],
        variables: { ...program.variables, LOCKSTEP_FILE: file.name },
      });
    } else {
      const topic = `${options.topic.replace(/\/+$/, '')}/${levelOf(file.name)}`;
      if (file.sizeBytes > this.#deps.payloadBytesMax(topic))
        return { why: 'it is larger than mqtt.packetSizeMax', concerns: 'never' };
      const bytes = await inbox.read(file).catch(errorText);
      if (bytes === null) return { why: 'it is still being written', concerns: 'not finished' };
      if (typeof bytes === 'string') return { why: `it can't be read: ${bytes}`, concerns: 'this one' };
      void this.#deps.publish(topic, bytes).then(settle);
    }
    const why = await outcome;
    monitor.settle = null;
    if (typeof why === 'string') return { why, concerns: 'perhaps all' };
    return why === null ? null : { why: why.why, concerns: isPermanent(why) ? 'never' : 'the broker' };
  }
}

/**
 * Makes a file name usable as one level of a topic. MQTT forbids some of these characters there, and some
 * clients disconnect when they receive the others.
 */
const levelOf = (name: string): string =>
  name.replace(/[%+#/\u0000-\u001f\u007f-\u009f\ufffe\uffff]/g, (one) => encodeURIComponent(one));
