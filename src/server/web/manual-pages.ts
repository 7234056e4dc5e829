/** Sends the pages and pictures of the manual to the web console. The pages are read when the first browser asks for them. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { acceptsGzip } from '../../admin/index.ts';
import { nullIfMissing } from '../../base/index.ts';
import { readdir, readFile } from '../../io/side-process/index.ts';
import { readManual } from '../../io/system/index.ts';
import { projectDirectory } from '../../profile/index.ts';

type Body = Readonly<{ plain: Buffer; compressed: Buffer }>;

export class ManualPages {
  #body: Promise<Body> | null = null;

  /** With `?picture=NAME`, sends that picture instead. Returns false if there is none. */
  async send(request: IncomingMessage, response: ServerResponse): Promise<boolean> {
    const picture = new URLSearchParams(request.url?.split('?')[1]).get('picture');
    if (picture !== null) return sendPicture(picture, response);
    const { plain, compressed } = await (this.#body ??= this.#read());
    const isCompressed = acceptsGzip(request);
    response.writeHead(200, {
      'content-type': 'application/json',
      'cache-control': 'no-store',
      'x-content-type-options': 'nosniff',
      ...(isCompressed ? { 'content-encoding': 'gzip' } : {}),
    });
    response.end(isCompressed ? compressed : plain);
    return true;
  }

  async #read(): Promise<Body> {
    try {
      const plain = Buffer.from(JSON.stringify(await readManual(projectDirectory, { readdir, readFile })));
      // The fastest level, because the event loop waits for it.
      return { plain, compressed: gzipSync(plain, { level: 1 }) };
    } catch (error) {
      this.#body = null;
      throw error;
    }
  }
}

async function sendPicture(name: string, response: ServerResponse): Promise<boolean> {
  const [, ending] = /^[a-z\d-]{1,100}\.(png|svg)$/.exec(name) ?? [];
  if (ending === undefined) return false;
  const bytes = await readFile(join(projectDirectory, 'docs/pictures', name)).catch(nullIfMissing);
  if (bytes === null) return false;
  const type = ending === 'svg' ? 'image/svg+xml' : 'image/png';
  response.writeHead(200, { 'content-type': type, 'x-content-type-options': 'nosniff' }).end(bytes);
  return true;
}
