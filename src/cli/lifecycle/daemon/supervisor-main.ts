/** The process of the supervisor. It gets one request from `start.ts`, and reports how the start went. */
import { errorText } from '../../../base/index.ts';
import { supervise, type DaemonReport, type DaemonRequest } from './supervisor.ts';

/** Ignores the error if the command that started this process has ended. */
const report = (result: DaemonReport, then = (): void => undefined): void =>
  void process.send?.(result, then);

process.once('message', (request: DaemonRequest) => {
  void supervise(request, (pid) => report({ kind: 'started', pid }))
    .catch((error: unknown): DaemonReport => ({ kind: 'unwritable', why: errorText(error) }))
    .then((result) => report(result, () => process.exit()));
});
