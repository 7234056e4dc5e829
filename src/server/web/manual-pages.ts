/** Sends the pages of the manual to the web console. They are read when the first browser asks for them. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { gzipSync } from 'node:zlib';
import { acceptsGzip } from '../../admin/index.ts';
import { readdir, readFile } from '../../io/side-process/index.ts';
import { readManual } from '../../io/system/index.ts';
import { projectDirectory } from '../../profile/index.ts';

type Body = Readonly<{ plain: Buffer; compressed: Buffer }>;

export class ManualPages {
  #body: Promise<Body> | null = null;

  async send(request: IncomingMessage, response: ServerResponse): Promise<boolean> {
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
