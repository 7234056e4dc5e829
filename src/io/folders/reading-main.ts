/** The thread that reads directories. */
import { handleCalls } from '../side/index.ts';
import { BlockingReader, type DirectoryReader } from './reads.ts';

const reader = new BlockingReader();
handleCalls((call, args) => {
  // The casts are safe, because the type `DirectoryReader` has checked the call in the calling thread.
  const act = reader[call as keyof DirectoryReader].bind(reader) as (...args: readonly unknown[]) => Promise<unknown>;
  return act(...args);
});
