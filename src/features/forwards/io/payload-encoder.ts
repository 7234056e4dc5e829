/** Encodes payloads, and detects their format, for systems that do not take bytes. All forwards share the results. */
import { isUtf8 } from 'node:buffer';
import type { OutboundMessage } from '../ports.ts';
import type { ByteChunks } from './request-body.ts';
import type { JsonPathsResult, JsonPaths } from './json-paths.ts';
import { isHighSurrogate, scanJson, unitAt, type JsonSpan } from './json-scan.ts';
import { SLICE_BYTES, awaitCpuBudget } from './cpu-budget.ts';

/** `json`: exactly as the standard defines it, within the limit for nesting. `text`: other UTF-8. */
export type PayloadFormat = 'json' | 'text' | 'base64';

/**
 * `text`, `base64`, `hex`: the content of a JSON string. `unescaped`: the same JSON, with characters beyond ASCII in
 * place of their escapes.
 */
export type PayloadEncoding = 'text' | 'base64' | 'hex' | 'unescaped';

/** Smaller payloads are checked faster than their result is kept and found. */
const SHARED_FROM = 512;
const RESULTS_MAX = 8_192;

export const payloadBuffer = ({ payload }: OutboundMessage): Buffer =>
  Buffer.isBuffer(payload) ? payload : Buffer.from(payload.buffer, payload.byteOffset, payload.length);

export class PayloadEncoder {
  /** By message and operation, the oldest first. */
  readonly #results = new Map<string, Promise<unknown> | WeakRef<ByteChunks>>();

  formatOf(message: OutboundMessage): Promise<PayloadFormat> {
    return this.#memoised(message, 'format', async (bytes) => {
      await awaitCpuBudget(bytes.length);
      if (!isUtf8(bytes)) return 'base64';
      const scan = await scanJson(bytes);
      return scan.kind === 'json' && scan.isStrict ? 'json' : 'text';
    });
  }

  partsOf(message: OutboundMessage, paths: JsonPaths): Promise<JsonPathsResult> {
    return this.#memoised(message, paths.id, (bytes) => paths.findIn(bytes));
  }

  /** The result is kept only for as long as a caller refers to it, because it can be large. */
  encoded(message: OutboundMessage, encoding: PayloadEncoding, span?: JsonSpan): Promise<ByteChunks> {
    const { start, end } = span ?? { start: 0, end: message.payload.length };
    return this.#memoised(message, `${encoding} ${start} ${end}`, async (bytes, key) => {
      const part = bytes.subarray(start, end);
      const pieces = await (encoding === 'unescaped' ? unescaped(part) : encoded(part, encoding));
      if (key !== null && this.#results.has(key)) this.#results.set(key, new WeakRef(pieces));
      return pieces;
    });
  }

  #memoised<T>(
    message: OutboundMessage,
    operation: string,
    compute: (bytes: Buffer, key: string | null) => Promise<T>,
  ): Promise<T> {
    const bytes = payloadBuffer(message);
    if (bytes.length < SHARED_FROM) return compute(bytes, null);
    const key = `${message.id} ${bytes.length} ${operation}`;
    const kept = this.#results.get(key);
    const known = kept instanceof WeakRef ? kept.deref() : kept;
    // The cast is safe, because the operation determines the type.
    if (known !== undefined) return Promise.resolve(known as T);
    if (this.#results.size >= RESULTS_MAX)
      for (const old of [...this.#results.keys()].slice(0, RESULTS_MAX / 2)) this.#results.delete(old);
    const result = compute(bytes, key);
    this.#results.set(key, result);
    result.catch(() => this.#results.delete(key));
    return result;
  }
}

async function encoded(bytes: Buffer, encoding: 'text' | 'base64' | 'hex'): Promise<ByteChunks> {
  const pieces: Uint8Array[] = [];
  for (let at = 0; at < bytes.length; at += SLICE_BYTES) {
    const slice = bytes.subarray(at, at + SLICE_BYTES);
    await awaitCpuBudget(slice.length);
    // Only ASCII is escaped. As Latin-1, all other bytes pass unchanged, even if the slice ends inside a character.
    const text =
      encoding === 'text' ? JSON.stringify(slice.toString('latin1')).slice(1, -1) : slice.toString(encoding);
    pieces.push(Buffer.from(text, 'latin1'));
  }
  return pieces;
}

const BACKSLASH = 0x5c;

/** `json` must not contain half a surrogate pair. */
async function unescaped(json: Buffer): Promise<ByteChunks> {
  // No character is longer than its escape.
  const result = Buffer.allocUnsafe(json.length);
  let [at, length] = [0, 0];
  while (at < json.length) {
    const until = Math.min(at + SLICE_BYTES, json.length);
    await awaitCpuBudget(until - at);
    while (at < until) {
      const unit = unitAt(json, at);
      if (unit < 0x80) {
        if (json[at] === BACKSLASH) result[length++] = json[at++] ?? 0;
        result[length++] = json[at++] ?? 0;
      } else {
        const units = isHighSurrogate(unit) ? [unit, unitAt(json, at + 6)] : [unit];
        length += result.write(String.fromCharCode(...units), length);
        at += 6 * units.length;
      }
    }
  }
  return [result.subarray(0, length)];
}
