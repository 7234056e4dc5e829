/**
 * A server with one user: alice, whose password is `correct horse`. It also accepts clients without a name.
 */
import { credentialFrom } from '../../../src/io/passwords/index.ts';
import { serve, type TestServer } from '../harness/index.ts';

export async function serveUsers(): Promise<TestServer> {
  const server = await serve();
  // Like a generated password: hashed with the lowest cost.
  const credential = await credentialFrom({
    password: 'correct horse',
    isGenerated: true,
    scramIterations: null,
  });
  const change = { type: 'setUser', name: 'alice', credential } as const;
  server.serving.proposals.propose({ type: 'access', change }, null);
  await server.settle();
  return server;
}
