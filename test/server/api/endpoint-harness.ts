/** Passes a request to a server as HTTP would. The server has only the parts that the request needs. */
import type { RequestContext } from '../../../src/admin/index.ts';
import type { EventPayload } from '../../../src/core/events/index.ts';
import { serves } from '../../../src/core/pair/index.ts';
import type { ResponseOf, BodyOf } from '../../../src/cli/target-options.ts';
import { MessageTally, type TalliedCommand } from '../../../src/runtime/queues/messages/message-tally.ts';
import { endpoints, type Endpoints } from '../../../src/server/api/endpoints.ts';
import { SystemClock } from '../../../src/io/system/index.ts';
import type { ServerContext } from '../../../src/server/context.ts';
import { dropped } from '../../support/samples/forward-status.ts';
import { active } from '../../support/samples/server-status.ts';
import type { StateName } from '../../../src/base/index.ts';

const PROFILE = {
  server: 'primary',
  access: {},
  archives: {},
  admin: { previews: 'show' },
  ldap: { servers: [], base: '', domains: [] },
};

/** The replication of a server that stays active. */
export const STAYS_ACTIVE = { pipeline: { whenInactive: () => () => undefined } };

export class EndpointHarness {
  readonly events: EventPayload[] = [];
  readonly #server: ServerContext;

  /** `queueMessages`: replaces parts of that. */
  constructor(
    context: Partial<Record<keyof ServerContext, unknown>>,
    state: StateName = 'ACTIVE',
    queueMessages: object = {},
  ) {
    // The test may change its profile later.
    const profile = (context.profile ?? {}) as Record<string, unknown>;
    for (const [key, value] of Object.entries(PROFILE)) profile[key] ??= value;
    const replication = (context.replication ?? {}) as { pipeline?: { whenInactive?: unknown } };
    (replication.pipeline ??= {}).whenInactive ??= STAYS_ACTIVE.pipeline.whenInactive;
    this.#server = {
      pair: { state, takesClients: serves(state) },
      status: { current: () => active, waitUntil: async (isSo: () => boolean) => isSo() },
      recorder: { emit: (event: EventPayload) => void this.events.push(event) },
      eventReplication: { recorded: 0, flush: async () => undefined },
      queueMessages: {
        startTally: (command: TalliedCommand) =>
          new MessageTally(
            { broker: this.#server.broker, metadata: { operation: () => ({ type: 'barrier' }) } },
            '',
            command,
          ),
        endTally: async () => undefined,
        storeTally: async () => undefined,
        committed: () => null,
        whileActive: () => () => true,
        ...queueMessages,
      },
      problems: {
        since: {},
        current: () => ({ flow: { word: 'MOVING', means: '' }, problems: [], more: 0 }),
      },
      drops: { of: () => dropped({}, null), forget: () => undefined, countPurged: () => undefined },
      changes: { serialised: (_: string, change: () => Promise<unknown>) => change() },
      queueMeter: { flowOf: () => null, now: () => 0 },
      dropMonitor: { flush: () => undefined },
      clientWaits: { ofEach: async () => () => null },
      settings: { differs: () => false },
      access: { mayDeny: false },
      quarantine: { current: null },
      guard: { failures: [] },
      readiness: { whyUnready: () => new Map() },
      amqp: { size: 0, clients: () => [], clientsOf: () => [] },
      connections: {
        connectionOf: () => null,
        connected: () => [],
        spaceGate: { lasting: [] },
        memoryGate: { admit: () => null },
      },
      awayTimes: { isUnknown: () => false },
      clock: new SystemClock(),
      log: { write: () => undefined },
      ...context,
      replication,
      profile,
    } as unknown as ServerContext; // A request that needs another part fails.
  }

  /** `asked`: the body of a request, or its query string. */
  async request<K extends keyof Endpoints>(
    name: K,
    asked: BodyOf<K> | Readonly<Record<string, string | number | null>>,
    more: Partial<RequestContext> = {},
  ): Promise<ResponseOf<K>> {
    const query = new URLSearchParams();
    if (name.startsWith('GET'))
      for (const [key, value] of Object.entries(asked ?? {}))
        if (value !== null) query.set(key, String(value));
    const from: RequestContext = {
      principal: { name: 'ann', role: 'decide' },
      query,
      batch: null,
      isPrivate: true,
      isLocal: true,
      afterResponse: () => undefined,
      ...more,
    };
    return (await endpoints[name].route(this.#server).handle(asked, from)) as ResponseOf<K>;
  }
}
