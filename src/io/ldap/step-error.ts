/** The error that ends a request to a directory server. */
import type { DirectoryFailure } from '../../ports/index.ts';

export class StepError extends Error {
  readonly failure: DirectoryFailure;
  /** The server's result code; null if it gave none. Source: RFC 4511 §A. */
  readonly result: number | null;

  constructor(failure: DirectoryFailure, result: number | null = null) {
    super(failure.why);
    this.failure = failure;
    this.result = result;
  }
}

export const refusal = (step: DirectoryFailure['step'], why: string): StepError =>
  new StepError({ type: 'refused', step, why });

export const hasResult = (error: unknown, results: readonly number[]): error is StepError =>
  error instanceof StepError && error.result !== null && results.includes(error.result);
