/**
 * Implements `Log`: winston writes each line to stdout and to a rotating file. If a line is lost because of a full
 * disk or a closed pipe, stderr reports that once, and the server continues. It never waits for a reader of
 * stdout. Secrets are removed before anything is written.
 */
import { once } from 'node:events';
import { Writable } from 'node:stream';
import winston from 'winston';
import { errorText, type Log, type LogLevel, type LogLine } from '../../base/index.ts';
import { forOwnPair } from '../system/index.ts';
import { consoleFaults } from './faults.ts';
import { jsonLine, textLine, type LineStyle } from './line.ts';
import { patientOutput } from './patient-output.ts';
import { rotatingFile } from './rotating-file.ts';

/** Maximum size of the lines that wait in memory while the disk hangs. */
const WAITING_BYTES_MAX = 16 * 1024 * 1024;
const PATIENCE_MS = 2_000;

export type ConsoleOptions = Readonly<{
  /**
   * Written to every JSON line. Text lines get no name here; a program that shows two servers in one terminal
   * adds a prefix.
   */
  server: string;
  level: LogLevel;
  format: 'text' | 'json';
  /** Empty for no file. */
  file: string;
  fileSizeMax: number;
  /** Number of files to keep, including the current one. */
  filesMax: number;
  /** Texts that must never be written, for example passwords. */
  secrets: readonly string[];
  /** Destination of the log lines. */
  output: Writable;
}>;

export interface Console extends Log {
  /** Opens the log file again if it was moved or removed. The next line does so too. */
  reopenFile(): void;
  /**
   * Fulfils when the output and the file have taken every line, or if nothing reads the output. Log nothing
   * afterwards.
   */
  close(): Promise<void>;
}

/** Opens the log, with its file if the profile has one. Never throws because of the file. */
export function openConsole(options: ConsoleOptions): Console {
  const style: LineStyle = {
    server: options.server,
    secrets: options.secrets.filter((secret) => secret !== ''),
  };
  const form = options.format === 'json' ? jsonLine : textLine;
  const format = winston.format.printf((info) => {
    const line: unknown = info['line'];
    return form(line as LogLine, new Date(), style); // Only the method below creates these.
  });
  const file = options.file === '' ? null : openFile(options);
  const output = patientOutput(options.output, (count) => {
    const text = consoleFaults.LS_CONSOLE_HELD(count);
    return `${form({ level: 'warn', code: 'LS_CONSOLE_HELD', text }, new Date(), style)}\n`;
  });
  const streams = file === null ? [output] : [output, bounded(file.stream, options)];
  const transports = streams.map((stream) => new winston.transports.Stream({ stream }));
  const logger = winston.createLogger({
    levels: { error: 0, warn: 1, info: 2, debug: 3 },
    level: options.level,
    format,
    // winston types its transports as interfaces, in which the rule can't see the class that they are.
    // eslint-disable-next-line @typescript-eslint/no-unsafe-class-instance-assignment
    transports,
  });
  return {
    say: (line) => {
      logger.log({ level: line.level, message: line.text, line: { ...line, text: forOwnPair(line.text) } });
    },
    reopenFile: () => void file?.stream.write(''),
    close: async () => {
      const passedOn = Promise.all(transports.map((transport) => once(transport, 'finish')));
      logger.end();
      await passedOn;
      await Promise.all([
        new Promise<void>((settle) => output.end(() => settle())),
        file === null ? null : ended(file),
      ]);
    },
  };
}

/** `refused`: number of lines that the disk has refused. */
type LogFile = Readonly<{ stream: Writable; refused: () => number }>;

function openFile(options: ConsoleOptions): LogFile {
  let refused = 0;
  const tell = onlyOnce((error: unknown) => tellOfFile(options, error));
  const failed = (error: unknown): void => {
    refused += 1;
    tell(error);
  };
  const { file: path, fileSizeMax: sizeMax, filesMax } = options;
  return { stream: rotatingFile({ path, sizeMax, filesMax, failed }), refused: () => refused };
}

/** Drops lines while too many are waiting for the disk. */
function bounded(file: Writable, options: ConsoleOptions): Writable {
  const lost = onlyOnce(() => tellOfFile(options, new Error('the disk is not responding')));
  return new Writable({
    write: (line: Buffer, _encoding, next) => {
      if (file.writableLength < WAITING_BYTES_MAX) file.write(line);
      else lost();
      next();
    },
  });
}

/** Fulfils when everything is written, or when the disk has taken nothing for a while. */
function ended({ stream, refused }: LogFile): Promise<void> {
  return new Promise((settle) => {
    let [left, former] = [stream.writableLength, refused()];
    const timer = setInterval(() => {
      // A disk that hangs refuses the waiting lines one by one, each after a second.
      if (stream.writableLength >= left || refused() > former) done();
      [left, former] = [stream.writableLength, refused()];
    }, PATIENCE_MS);
    const done = (): void => {
      clearInterval(timer);
      settle();
    };
    stream.end(done);
  });
}

function tellOfFile({ server, file }: ConsoleOptions, error: unknown): void {
  process.stderr.write(`${server}: ${consoleFaults.LS_LOG_FILE(file, errorText(error))} [LS_LOG_FILE]\n`);
}

function onlyOnce<A extends unknown[]>(act: (...args: A) => void): (...args: A) => void {
  let isDone = false;
  return (...args) => {
    if (isDone) return;
    isDone = true;
    act(...args);
  };
}
