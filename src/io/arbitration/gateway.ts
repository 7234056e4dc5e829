/**
 * Asks the gateway whether the network is up, by opening TCP connections. A refused or reset connection
 * counts as an answer, because the host is there. A missing route or a timeout counts as no answer.
 * Source: PROTOCOL.md §4.1; REASONS.md B10.
 */
import { connect, isIP, type Socket } from 'node:net';
import { errorCode } from '../../base/index.ts';
import type { Gateway } from '../../ports/index.ts';
import { lookup } from '../side-process/index.ts';

export type TcpGatewaySettings = Readonly<{
  /** An IP address or a host name. */
  host: string;
  port: number;
  /** Number of probes, spread evenly over `timeoutMs`. One answer is enough. */
  probes: number;
  /** Timeout for all probes together. */
  timeoutMs: number;
  /** Returns every address of a name. May reject, and may take long. */
  addressesOf: (name: string) => Promise<readonly string[]>;
}>;

/** Asks the system's name service, which includes the hosts file. */
export const addressesOf = async (name: string): Promise<readonly string[]> =>
  (await lookup(name)).map(({ address }) => address);

/** Errors that only an existing host can cause. */
const HOST_UP_ERRORS: readonly (string | null)[] = ['ECONNREFUSED', 'ECONNRESET'];

export class TcpGateway implements Gateway {
  readonly #settings: TcpGatewaySettings;
  /**
   * The address that answered last. A failed name service says nothing about the route to the gateway, so the name
   * is looked up again only when this address is not responding.
   */
  #known: string | null;
  /**
   * The lookup in progress. There is only one at a time, so that requests don't pile up if the name service hangs.
   */
  #lookingUp: Promise<readonly string[]> | null = null;

  constructor(settings: TcpGatewaySettings) {
    this.#settings = settings;
    this.#known = isIP(settings.host) === 0 ? null : settings.host;
  }

  /** True with the first answer; false once all probes have failed or `timeoutMs` has passed. Never rejects. */
  isReachable(): Promise<boolean> {
    const { probes, timeoutMs } = this.#settings;
    return new Promise((resolve) => {
      const sockets: Socket[] = [];
      const timers: NodeJS.Timeout[] = [];
      let isDecided = false;
      let failed = 0;
      const decide = (isAnswered: boolean): void => {
        isDecided = true;
        for (const timer of timers) clearTimeout(timer);
        for (const socket of sockets) socket.destroy();
        resolve(isAnswered);
      };
      /** Fulfils when the probe has failed. */
      const tryAddress = (address: string): Promise<void> =>
        new Promise((fail) => {
          if (isDecided) return;
          const answered = (): void => {
            this.#known = address;
            decide(true);
          };
          const socket = connect({ host: address, port: this.#settings.port });
          sockets.push(socket);
          socket.once('connect', answered);
          // This listener stays, because a destroyed socket can still emit errors.
          socket.on('error', (error) => (HOST_UP_ERRORS.includes(errorCode(error)) ? answered() : fail()));
        });
      const probe = async (isFirst: boolean): Promise<void> => {
        const known = this.#known;
        await Promise.all([
          known === null ? undefined : tryAddress(known),
          isFirst && known !== null
            ? undefined
            : this.#others(known).then((all) => Promise.all(all.map(tryAddress))),
        ]);
        failed += 1;
        if (failed === probes) decide(false);
      };
      timers.push(setTimeout(() => decide(false), timeoutMs));
      void probe(true);
      for (let number = 1; number < probes; number += 1)
        timers.push(setTimeout(() => void probe(false), (number * timeoutMs) / probes));
    });
  }

  /** The name's current addresses without `known`. Empty if the lookup fails. */
  async #others(known: string | null): Promise<readonly string[]> {
    const { host, addressesOf: find } = this.#settings;
    if (isIP(host) !== 0) return [];
    this.#lookingUp ??= find(host)
      .catch(() => [])
      .finally(() => (this.#lookingUp = null));
    return (await this.#lookingUp).filter((address) => address !== known);
  }
}
