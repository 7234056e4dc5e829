/**
 * Floating addresses (virtual IPs): decides how long this server may hold them, and reports their state in the
 * log, as events and in its status. The warden sets them on the interfaces.
 */
import type { Log } from '../../base/index.ts';
import type { Happening } from '../../core/events/index.ts';
import type { Addresses } from '../../core/services/index.ts';
import type { HeldAddress, Programs } from '../../ports/index.ts';
import { serviceFaults } from './faults.ts';

/** `is`: here, gone, foreign or failed. */
export type AddressStanding = Readonly<{
  name: string;
  address: string;
  interface: string;
  is: string;
  why: string;
}>;

type FloatingAddressesDeps = Readonly<{
  addresses: Addresses;
  /** Time without a renewal after which the addresses are removed. */
  addressMs: number;
  takesClients: () => boolean;
  programs: Programs;
  log: Log;
  tell: (happening: Happening) => void;
}>;

export class HeldAddresses {
  readonly #deps: FloatingAddressesDeps;
  readonly #words = new Map<string, Pick<AddressStanding, 'is' | 'why'>>();
  #checkedAt: number;
  #wokenAt = -Infinity;

  constructor(deps: FloatingAddressesDeps) {
    this.#deps = deps;
    this.#checkedAt = deps.programs.now();
  }

  get configured(): readonly HeldAddress[] {
    return Object.entries(this.#deps.addresses).map(([name, address]) => ({ name, ...address }));
  }

  get standings(): readonly AddressStanding[] {
    return Object.entries(this.#deps.addresses).map(([name, address]) => ({
      name,
      ...address,
      ...(this.#words.get(name) ?? { is: 'gone', why: '' }),
    }));
  }

  /** Extends the time for which this server has the addresses, or releases them. Call it often. */
  renew(): void {
    const { programs, addressMs } = this.#deps;
    programs.hold(this.#mayHold() ? programs.now() + addressMs : 0);
  }

  become(name: string, is: string, why: string): void {
    const { addresses, log, tell } = this.#deps;
    const { address = name, interface: device = '' } = addresses[name] ?? {};
    this.#words.set(name, { is, why });
    if (why === '' && is !== 'failed')
      log.say({
        level: 'info',
        text: `Address ${address} is ${is === 'here' ? 'on' : 'no longer on'} ${device}`,
      });
    else
      log.say({
        level: 'warn',
        code: 'LS_ADDRESS',
        text: serviceFaults.LS_ADDRESS(address, device, why),
      });
    tell({ type: 'address', fields: { address: name, present: is, why } });
  }

  /**
   * False for a moment after this server was frozen for longer than its addresses last. It then still accepts
   * clients, because it does not know yet that the other server is active. If it took its addresses back for
   * this moment, neighbours would continue to look for them here.
   */
  #mayHold(): boolean {
    const { programs, addressMs, takesClients } = this.#deps;
    const now = programs.now();
    if (now - this.#checkedAt > addressMs) this.#wokenAt = now;
    this.#checkedAt = now;
    return takesClients() && now - this.#wokenAt >= addressMs;
  }
}
