/** Reads files from the disk itself. If the system or the file system has no direct reads, its cache may answer. */
import { constants } from 'node:fs';
import { open, type FileHandle } from 'node:fs/promises';
import { errorCode } from '../../base/index.ts';
import { platform } from './current.ts';

/** Direct reads need offsets, lengths and addresses that are multiples of the disk's block size, which is at most this. */
const BLOCK_BYTES = 4096;
/** The address of a buffer is a multiple of this. */
const ADDRESS_STEP = 8;
const READ_BYTES_MAX = 1024 * 1024;

/** The result is shorter if the file ends. */
export type ReadAt = (at: number, length: number) => Promise<Buffer>;

export class UncachedReader {
  readonly #memory = Buffer.allocUnsafeSlow(READ_BYTES_MAX + BLOCK_BYTES);
  /** Node doesn't show addresses, so this moves through the memory until the system accepts it. */
  #start = 0;
  #flag = platform.directFlag ?? 0;

  /** The file is open only during `use`, which may be called a second time. */
  async with<T>(path: string, use: (read: ReadAt) => Promise<T>): Promise<T> {
    try {
      const handle = await open(path, constants.O_RDONLY | this.#flag);
      return await use((at, length) => this.#read(handle, at, length)).finally(() => handle.close());
    } catch (error) {
      if (errorCode(error) !== 'EINVAL' || this.#flag === 0) throw error;
      this.#flag = 0;
      return this.with(path, use);
    }
  }

  async #read(handle: FileHandle, at: number, length: number): Promise<Buffer> {
    const bytes = Buffer.allocUnsafeSlow(length);
    for (let done = 0; done < length;) {
      const before = (at + done) % BLOCK_BYTES;
      const size = Math.min(READ_BYTES_MAX, Math.ceil((before + length - done) / BLOCK_BYTES) * BLOCK_BYTES);
      const blocks = await this.#blocks(handle, at + done - before, size);
      done += blocks.subarray(before).copy(bytes, done);
      if (blocks.length < size) return bytes.subarray(0, done);
    }
    return bytes;
  }

  async #blocks(handle: FileHandle, at: number, size: number): Promise<Buffer> {
    for (; ; this.#start += ADDRESS_STEP) {
      try {
        const { bytesRead } = await handle.read(this.#memory, this.#start, size, at);
        return this.#memory.subarray(this.#start, this.#start + bytesRead);
      } catch (error) {
        if (errorCode(error) !== 'EINVAL' || this.#start === BLOCK_BYTES) throw error;
      }
    }
  }
}
