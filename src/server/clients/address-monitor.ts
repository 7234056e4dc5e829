/**
 * Checks the need `addresses`: whether clients would find this server where they find the other one. The servers tell
 * each other where they accept clients. Source: PROTOCOL.md §4.
 */
import { isIP } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import * as z from 'zod';
import { otherServer, type Cancel, type Clock } from '../../base/index.ts';
import { checkPassed, type CheckResult } from '../../core/pair/index.ts';
import { enabledListeners, plainAddress } from '../../io/net/index.ts';
import type { PeerRpc } from '../../ports/index.ts';
import { isLoopbackHost, type Profile } from '../../profile/index.ts';
import type { CheckGuard } from '../../runtime/monitor/index.ts';
import { PeerExchange } from '../peer-exchange.ts';

const SUBJECT = 'addresses';
const CHECK_MS = 500;

/** `listener`: null for the floating address itself. `floating`: null for the machine's own addresses. */
const endpointsSchema = z.array(
  z.object({ listener: z.string().nullable(), floating: z.string().nullable() }),
);
type Endpoint = z.infer<typeof endpointsSchema>[number];
type Settings = Pick<Profile, 'server' | 'listeners' | 'addresses'>;

/** Returns true if a listener with this host accepts clients at the address. A name may stand for any address. */
export const accepts = (host: string, address: string): boolean =>
  host === '::' ||
  isIP(host) === 0 ||
  plainAddress(host) === address ||
  (host === '0.0.0.0' && isIP(address) === 4);

/** Returns where clients on other machines can connect. */
function endpointsOf({ listeners, addresses }: Settings): Endpoint[] {
  const floating = Object.values(addresses).map(({ address }) => plainAddress(address));
  return [
    ...floating.map((address) => ({ listener: null, floating: address })),
    ...enabledListeners(listeners)
      .filter(({ host }) => !isLoopbackHost(host))
      .flatMap(({ name, host }) =>
        [null, ...floating.filter((address) => accepts(host, address))].map((one) => ({
          listener: name,
          floating: one,
        })),
      ),
  ];
}

const isAmong = (endpoint: Endpoint, endpoints: readonly Endpoint[]): boolean =>
  endpoints.some((one) => isDeepStrictEqual(one, endpoint));

export type AddressMonitorDeps = Readonly<{
  /** The profile at the start. */
  profile: Settings;
  /** The profile of the next start. */
  next: () => Settings;
  /** Returns null if this server can set its floating addresses. */
  whyUnusable: () => Pick<CheckResult, 'why' | 'remedy'> | null;
  /** Identifies the process of the other server; null while it is not connected. */
  peerId: () => string | null;
  rpc: Pick<PeerRpc, 'handle' | 'request'>;
  guard: Pick<CheckGuard, 'run'>;
  clock: Clock;
  onResult: (result: CheckResult) => void;
}>;

export class AddressMonitor {
  readonly #deps: AddressMonitorDeps;
  /** The other server's endpoints count while it is away, because its clients still use them. */
  readonly #exchange: PeerExchange<Endpoint[]>;
  #cancel: Cancel;

  /** Must be called before the pair starts. */
  constructor(deps: AddressMonitorDeps) {
    this.#deps = deps;
    this.#exchange = new PeerExchange({
      ...deps,
      subject: SUBJECT,
      schema: endpointsSchema,
      own: () => this.#lasting(),
    });
    this.#cancel = deps.clock.after(CHECK_MS, () => this.#repeat());
  }

  close(): void {
    this.#cancel();
  }

  #repeat(): void {
    this.#cancel = this.#deps.clock.after(CHECK_MS, () => this.#repeat());
    void this.#deps.guard.run(SUBJECT, () => {
      this.#deps.onResult(this.#result());
      return this.#exchange.update();
    });
  }

  /** Leaves out what the next start removes, so that the servers can be restarted for that one after the other. */
  #lasting(): Endpoint[] {
    const next = endpointsOf(this.#deps.next());
    return endpointsOf(this.#deps.profile).filter((endpoint) => isAmong(endpoint, next));
  }

  #result(): CheckResult {
    const { profile, next, whyUnusable } = this.#deps;
    const unusable = whyUnusable();
    if (unusable !== null) return { isMet: false, value: "can't set a floating address", ...unusable };
    // What the next start adds is reported as a pending restart.
    const own = [...endpointsOf(profile), ...endpointsOf(next())];
    const missing = this.#exchange.theirs?.find((endpoint) => !isAmong(endpoint, own));
    if (missing === undefined) return checkPassed('none is missing');
    const { listener, floating } = missing;
    const [other, apply] = [
      otherServer(profile.server),
      `of the ${profile.server}, then run lockstep apply --restart there`,
    ];
    const [why, remedy] =
      listener === null
        ? [
            `the ${other} has the floating address ${floating}, and this server does not`,
            `add it to the profile ${apply}`,
          ]
        : [
            `the ${other} accepts clients at listeners.${listener} ${floating === null ? 'from other machines' : `on ${floating}`}, and this server does not`,
            `enable that listener with the host 0.0.0.0 in the profile ${apply}`,
          ];
    return { isMet: false, value: 'one is missing', why, remedy };
  }
}
