/** Reads the JSON body of a request. */
import type { IncomingMessage } from 'node:http';

export const BODY_BYTES_MAX = 16 * 1024;
/** Allows for a client ID of 64 KiB, even if JSON escapes every character as six bytes. */
export const CLIENT_BYTES_MAX = 6 * 64 * 1024 + BODY_BYTES_MAX;
/** Enough to preview a file with tens of thousands of users and rules. */
export const PREVIEW_BYTES_MAX = 4 * 1024 * 1024;

/**
 * Returns undefined if the body is too long, is not JSON, or is cut off. In the last case, the client has already
 * disconnected.
 */
export async function readJsonBody(request: IncomingMessage, bytesMax: number): Promise<unknown> {
  const chunks: Buffer[] = [];
  let size = 0;
  try {
    for await (const chunk of request as AsyncIterable<Buffer>) {
      size += chunk.length;
      if (size > bytesMax) return undefined;
      chunks.push(chunk);
    }
  } catch {
    return undefined;
  }
  return parseJson(Buffer.concat(chunks).toString('utf8'));
}

const parseJson = (text: string): unknown => {
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return undefined;
  }
};
