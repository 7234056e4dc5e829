/** The thread that reads directories. */
import { handleCalls } from '../../../io/side-process/index.ts';
import { BlockingReader, type DirectoryReader } from './blocking-reader.ts';

const reader = new BlockingReader();
handleCalls((call, args) => {
  // The casts are safe, because the type `DirectoryReader` has checked the call in the calling thread.
  const act = reader[call as keyof DirectoryReader].bind(reader) as (
    ...args: readonly unknown[]
  ) => Promise<unknown>;
  return act(...args);
});
