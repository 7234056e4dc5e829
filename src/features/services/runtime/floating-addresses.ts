/**
 * Floating addresses (virtual IPs): decides how long this server may hold them, and reports their state in the
 * log, as events and in its status. The warden sets them on the interfaces.
 */
import type { Log } from '../../../base/index.ts';
import type { EventPayload } from '../../../core/events/index.ts';
import type { Addresses } from '../core/index.ts';
import type { InterfaceAddress, Programs } from '../ports/index.ts';
import type { FloatingAddressStatus } from '../../../reports/index.ts';
import { serviceErrors } from './errors.ts';

type FloatingAddressesDeps = Readonly<{
  addresses: Addresses;
  /** Time without a renewal after which the addresses are removed. */
  addressMs: number;
  takesClients: () => boolean;
  programs: Programs;
  log: Log;
  emit: (event: EventPayload) => void;
}>;

export class FloatingAddresses {
  readonly #deps: FloatingAddressesDeps;
  readonly #states = new Map<string, Pick<FloatingAddressStatus, 'is' | 'why'>>();
  #checkedAt: number;
  #wokenAt = -Infinity;

  constructor(deps: FloatingAddressesDeps) {
    this.#deps = deps;
    this.#checkedAt = deps.programs.now();
  }

  get configured(): readonly InterfaceAddress[] {
    return Object.entries(this.#deps.addresses).map(([name, address]) => ({ name, ...address }));
  }

  get statuses(): readonly FloatingAddressStatus[] {
    return Object.entries(this.#deps.addresses).map(([name, address]) => ({
      name,
      ...address,
      ...(this.#states.get(name) ?? { is: 'gone', why: '' }),
    }));
  }

  /** Extends the time for which this server has the addresses, or releases them. Call it often. */
  renew(): void {
    const { programs, addressMs } = this.#deps;
    programs.holdAddresses(this.#mayHold() ? programs.now() + addressMs : 0);
  }

  /** A new warden reports only what differs from an address that is gone. */
  forget(): void {
    this.#states.clear();
  }

  report(name: string, is: string, why: string): void {
    const { addresses, log, emit } = this.#deps;
    const { address = name, interface: device = '' } = addresses[name] ?? {};
    this.#states.set(name, { is, why });
    if (why === '' && is !== 'failed')
      log.write({
        level: 'info',
        text: `Address ${address} is ${is === 'here' ? 'on' : 'no longer on'} ${device}`,
      });
    else
      log.write({
        level: 'warn',
        code: 'LS_ADDRESS',
        text: serviceErrors.LS_ADDRESS(address, device, why),
      });
    emit({ type: 'address', fields: { address: name, present: is, why } });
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
