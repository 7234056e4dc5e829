/** An HTTP service that takes batches of messages, and misbehaves when a test asks for it. */
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import { text } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';
import { freePort } from '../../support/free-ports.ts';

type Posted = Readonly<{ id: string; payload: string }>;
type Request = Readonly<{ at: number; path: string; batch: readonly Posted[] }>;

export class HttpReceiver {
  readonly address: string;
  readonly requests: Request[] = [];
  /** The payloads that it has confirmed, in order. */
  readonly taken: string[] = [];
  /** Answers the next request instead of the service. */
  failure: ((response: ServerResponse) => void) | null = null;
  /** A batch with such a payload gets the status 400. */
  refuses: (payload: string) => boolean = () => false;

  private constructor(port: number) {
    this.address = `http://127.0.0.1:${port}/messages`;
  }

  static async start(): Promise<HttpReceiver> {
    const port = await freePort();
    const service = new HttpReceiver(port);
    const server = createServer((request, response) => {
      text(request).then(
        (body) => service.#answer(request.url ?? '', body, response),
        () => undefined,
      );
    });
    await once(server.listen(port, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close().closeAllConnections());
    return service;
  }

  #answer(path: string, body: string, response: ServerResponse): void {
    const batch = JSON.parse(body || '[]') as readonly Posted[]; // As docs/features/forwards.md says.
    this.requests.push({ at: Date.now(), path, batch });
    const { failure } = this;
    this.failure = null;
    if (failure !== null) return failure(response);
    if (batch.some(({ payload }) => this.refuses(payload))) return void response.writeHead(400).end();
    this.taken.push(...batch.map(({ payload }) => payload));
    response.end();
  }
}
