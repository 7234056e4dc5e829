/**
 * Implements `Log`: winston writes each line to stdout and to a rotating file. If a line is lost because of a full
 * disk or a closed pipe, stderr reports that once, and the server continues. It never waits for a reader of
 * stdout. Secrets are removed before anything is written.
 */
import { once } from 'node:events';
import { Writable } from 'node:stream';
import winston from 'winston';
import { errorText, type Log, type LogLevel, type LogLine } from '../../base/index.ts';
import { withLocalHints } from '../system/index.ts';
import { appendNow } from './append-now.ts';
import { logErrors } from './errors.ts';
import { jsonLine, textLine, type LineStyle } from './line.ts';
import { nonBlockingOutput } from './non-blocking-output.ts';
import { rotatingFile } from './rotating-file.ts';

/** Maximum size of the lines that wait in memory while the disk hangs. */
const WAITING_BYTES_MAX = 16 * 1024 * 1024;
const DRAIN_TIMEOUT_MS = 2_000;

export type ServerLogOptions = Readonly<{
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

export interface ServerLog extends Log {
  /** Opens the log file again if it was moved or removed. The next line does so too. */
  reopenFile(): void;
  /** Sets the level. These secrets are hidden too, and the earlier ones still are. */
  change(options: Pick<ServerLogOptions, 'level' | 'secrets'>): void;
  /**
   * Writes a last line, for a process that exits right afterwards. When it returns, the file has this line and those
   * that were still waiting.
   */
  writeLast(line: LogLine): void;
  /**
   * Fulfils when the output and the file have taken every line, or if nothing reads the output. Later lines are
   * dropped.
   */
  close(): Promise<void>;
}

/** Opens the log, with its file if the profile has one. Never throws because of the file. */
export function openServerLog(options: ServerLogOptions): ServerLog {
  let style: LineStyle = {
    server: options.server,
    secrets: options.secrets.filter((secret) => secret !== ''),
  };
  const form = options.format === 'json' ? jsonLine : textLine;
  const format = winston.format.printf((info) => {
    const line: unknown = info['line'];
    return form(line as LogLine, new Date(), style); // Only the method below creates these.
  });
  const file = options.file === '' ? null : openFile(options);
  const output = nonBlockingOutput(options.output, (count) => {
    const text = logErrors.LS_CONSOLE_HELD(count);
    return `${form({ level: 'warn', code: 'LS_CONSOLE_HELD', text }, new Date(), style)}\n`;
  });
  const streams = file === null ? [output] : [output, bounded(file, options)];
  const transports = streams.map((stream) => new winston.transports.Stream({ stream }));
  const logger = winston.createLogger({
    levels: { error: 0, warn: 1, info: 2, debug: 3 },
    level: options.level,
    format,
    // winston types its transports as interfaces, in which the rule can't see the class that they are.
    // oxlint-disable-next-line typescript/no-unsafe-class-instance-assignment
    transports,
  });
  let isClosed = false;
  return {
    write: (line) => {
      // winston would report an error, which ends the process.
      if (isClosed) return;
      logger.log({
        level: line.level,
        message: line.text,
        line: { ...line, text: withLocalHints(line.text) },
      });
    },
    writeLast: (line) => {
      const text = `${form({ ...line, text: withLocalHints(line.text) }, new Date(), style)}\n`;
      options.output.write(text);
      try {
        if (file !== null) appendNow(options.file, Buffer.concat([...file.waiting, Buffer.from(text)]));
      } catch (error) {
        reportFileError(options, error);
      }
    },
    reopenFile: () => {
      if (!isClosed) file?.stream.write('');
    },
    change: ({ level, secrets }) => {
      logger.level = level;
      style = { ...style, secrets: [...new Set([...secrets, ...style.secrets])].filter((one) => one !== '') };
    },
    close: async () => {
      isClosed = true;
      const flushed = Promise.all(transports.map((transport) => once(transport, 'finish')));
      logger.end();
      await flushed;
      await Promise.all([
        new Promise<void>((settle) => output.end(() => settle())),
        file === null ? null : closeFile(file),
      ]);
    },
  };
}

/** `waiting`: lines that are not written yet. `refused`: number of lines that the disk has refused. */
type LogFile = Readonly<{ stream: Writable; waiting: Set<Buffer>; refused: () => number }>;

function openFile(options: ServerLogOptions): LogFile {
  let refused = 0;
  const report = onlyOnce((error: unknown) => reportFileError(options, error));
  const failed = (error: unknown): void => {
    refused += 1;
    report(error);
  };
  const { file: path, fileSizeMax: sizeMax, filesMax } = options;
  return {
    stream: rotatingFile({ path, sizeMax, filesMax, failed }),
    waiting: new Set(),
    refused: () => refused,
  };
}

/** Drops lines while too many are waiting for the disk. */
function bounded({ stream, waiting }: LogFile, options: ServerLogOptions): Writable {
  const lost = onlyOnce(() => reportFileError(options, new Error('the disk is not responding')));
  return new Writable({
    write: (line: Buffer, _encoding, next) => {
      if (stream.writableLength < WAITING_BYTES_MAX) {
        waiting.add(line);
        stream.write(line, () => waiting.delete(line));
      } else lost();
      next();
    },
  });
}

/** Fulfils when everything is written, or when the disk has taken nothing for a while. */
function closeFile({ stream, refused }: LogFile): Promise<void> {
  return new Promise((settle) => {
    let [left, previous] = [stream.writableLength, refused()];
    const timer = setInterval(() => {
      // A disk that hangs refuses the waiting lines one by one, each after a second.
      if (stream.writableLength >= left || refused() > previous) done();
      [left, previous] = [stream.writableLength, refused()];
    }, DRAIN_TIMEOUT_MS);
    const done = (): void => {
      clearInterval(timer);
      settle();
    };
    stream.end(done);
  });
}

function reportFileError({ server, file }: ServerLogOptions, error: unknown): void {
  process.stderr.write(`${server}: ${logErrors.LS_LOG_FILE(file, errorText(error))} [LS_LOG_FILE]\n`);
}

function onlyOnce<A extends unknown[]>(act: (...args: A) => void): (...args: A) => void {
  let isDone = false;
  return (...args) => {
    if (isDone) return;
    isDone = true;
    act(...args);
  };
}

/** A log without a file, which continues if nothing reads it any more. */
export function openConsoleLog(
  server: 'primary' | 'secondary' | 'witness' | 'archive',
  format: 'text' | 'json',
): ServerLog {
  for (const stream of [process.stdout, process.stderr]) stream.on('error', () => undefined);
  const noFile = { file: '', fileSizeMax: 0, filesMax: 0 };
  return openServerLog({ server, level: 'info', format, secrets: [], output: process.stdout, ...noFile });
}
