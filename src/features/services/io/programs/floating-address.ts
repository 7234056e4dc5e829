/**
 * Keeps a floating address (virtual IP) on this machine's interface until the server releases it. The address has
 * a lifetime in the kernel and is renewed. If nothing renews it any more, the kernel removes it. Neighbours are
 * informed immediately and then repeatedly, because a switch may still send traffic to the other machine.
 */
import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { networkInterfaces } from 'node:os';
import { errorText } from '../../../../base/index.ts';
import { announcementAfter } from '../../core/index.ts';
import type { InterfaceAddress } from '../../ports/index.ts';
import { ipArgumentsOf, type IpArguments } from './ip-arguments.ts';
import { gratuitousArpCommands, arpingArguments } from './gratuitous-arp.ts';
import { uptimeMs } from './messages.ts';

const LIFETIME_S = 5;
const RENEWAL_MS = 1_000;
/** How often a server without the address checks that it could set it. */
const PROBE_MS = 4_000;
const FOREIGN_AFTER_MS = 2 * LIFETIME_S * 1_000;
const COMMAND_MS_MAX = 3_000;
/**
 * How `ip` reports that this machine can't have the address at all. For the removal of an address that is not
 * there, it reports something else.
 */
const IMPOSSIBLE = /not (?:permitted|supported)|cannot find device|ENOENT|EACCES/i;
const NOT_ANNOUNCED = 'its neighbours were not notified, and may send to the other server for up to a minute';

/** `foreign`: another machine has the address too. `failed`: this machine can't get it. */
export type AddressStatus = Readonly<{ is: 'here' | 'gone' | 'foreign' | 'failed'; why: string }>;

export class FloatingAddress {
  readonly #device: string;
  readonly #ipArguments: IpArguments;
  readonly #emit: (status: AddressStatus) => void;
  #until = -Infinity;
  #status: AddressStatus = { is: 'gone', why: '' };
  #since: number | null = null;
  /** Time of the next announcement, from `#since`. */
  #announceAt = 0;
  #isBusy = false;
  #probeAt = -Infinity;
  /** True if the interface had no other address in that network when this one was added. */
  #isAlone = false;
  /** Why neighbours could not be informed; empty if they were. */
  #announceFailure = '';

  constructor(address: InterfaceAddress, emit: (status: AddressStatus) => void) {
    this.#device = address.interface;
    this.#ipArguments = ipArgumentsOf(address, LIFETIME_S);
    this.#emit = emit;
    // The kernel would remove an earlier process's address too, but later.
    this.#isBusy = true;
    void this.#remove().then(() => {
      this.#isBusy = false;
      return this.#reconcile();
    });
    setInterval(() => void this.#reconcile(), RENEWAL_MS);
  }

  /** `until`: in the time of `uptimeMs`. */
  hold(until: number): void {
    this.#until = until;
    if (uptimeMs() < until !== (this.#since !== null)) void this.#reconcile();
  }

  /** Removes the address, because the server is gone. */
  async release(): Promise<void> {
    this.#until = -Infinity;
    if (this.#since !== null) await this.#remove();
  }

  async #reconcile(): Promise<void> {
    if (this.#isBusy) return;
    this.#isBusy = true;
    try {
      if (uptimeMs() < this.#until) await this.#renew();
      else if (this.#since !== null) await this.#remove();
      else if (uptimeMs() >= this.#probeAt) void this.#probe();
    } finally {
      this.#isBusy = false;
    }
  }

  async #renew(): Promise<void> {
    if (this.#since === null) this.#isAlone = !this.#hasAddressInSubnet();
    const { target, lifetime, route } = this.#ipArguments;
    let why = await runCommand(['ip', 'addr', 'replace', ...target, ...lifetime]);
    if (why === null && this.#isAlone && route !== null) why = await runCommand(route);
    if (why !== null) return this.#report({ is: 'failed', why: withRemedy(why) });
    // This machine may have slept in between. Another one then has the address, and neighbours must not be
    // told otherwise.
    if (uptimeMs() >= this.#until) return this.#remove();
    if (this.#since === null) {
      this.#since = uptimeMs();
      this.#announceAt = 0;
    }
    if (this.#status.is !== 'foreign') this.#report({ is: 'here', why: this.#announceFailure });
    if (uptimeMs() - this.#since < this.#announceAt) return;
    this.#announceAt = announcementAfter(this.#announceAt);
    void this.#sendGratuitousArp();
  }

  async #remove(): Promise<void> {
    const hadIt = this.#since !== null;
    this.#since = null;
    await runCommand(['ip', 'addr', 'del', ...this.#ipArguments.target]);
    if (hadIt) this.#report({ is: 'gone', why: '' });
  }

  /** Finds out whether this machine could set the address, by removing one that no machine has. */
  async #probe(): Promise<void> {
    this.#probeAt = uptimeMs() + PROBE_MS;
    const { isIPv6 } = this.#ipArguments;
    const [output, disabled] = await Promise.all([
      runCommand(['ip', 'addr', 'del', isIPv6 ? '::2/128' : '0.0.0.1/32', 'dev', this.#device]),
      isIPv6 ? readFile(`/proc/sys/net/ipv6/conf/${this.#device}/disable_ipv6`, 'utf8').catch(() => '') : '',
    ]);
    if (uptimeMs() < this.#until) return;
    if (output !== null && IMPOSSIBLE.test(output)) this.#report({ is: 'failed', why: withRemedy(output) });
    else if (disabled.trim() === '1')
      this.#report({ is: 'failed', why: `IPv6 is disabled on ${this.#device}` });
    else this.#report({ is: 'gone', why: '' });
  }

  /** Whether the interface has another address in that network. */
  #hasAddressInSubnet(): boolean {
    return Object.entries(networkInterfaces()).some(
      ([name, has = []]) =>
        name.split(':')[0] === this.#device &&
        has.some(({ address }) => this.#ipArguments.isInSubnet(address)),
    );
  }

  /** Informs the neighbours, and checks whether another machine has the address. */
  async #sendGratuitousArp(): Promise<void> {
    const { plain, isIPv6 } = this.#ipArguments;
    const own = networkInterfaces()[this.#device]?.[0]?.mac ?? '';
    const failures = await Promise.all(
      gratuitousArpCommands(this.#device, this.#ipArguments, own).map(runCommand),
    );
    const since = this.#since;
    if (since === null) return;
    const failure = failures.find((one) => one !== null) ?? null;
    this.#announceFailure = failure === null ? '' : `${NOT_ANNOUNCED}: ${withRemedy(failure)}`;
    if (this.#announceFailure !== '') return this.#report({ is: 'here', why: this.#announceFailure });
    // A frozen server keeps the address for its lifetime.
    if (isIPv6 || uptimeMs() - since < FOREIGN_AFTER_MS) return;
    const other = await runCommand(['arping', '-D', ...arpingArguments(this.#device, plain)]);
    const mac = /\[([0-9A-F:]{17})\]/i.exec(other ?? '')?.[1];
    this.#report(
      mac === undefined
        ? { is: 'here', why: '' }
        : { is: 'foreign', why: `the machine with MAC address ${mac} has it too` },
    );
  }

  #report(status: AddressStatus): void {
    const { is, why } = this.#status;
    if (status.is === is && status.why === why) return;
    this.#status = status;
    this.#emit(status);
  }
}

/** Runs a program. Null if it exits with 0, otherwise all of its output. */
function runCommand([program = '', ...args]: readonly string[]): Promise<string | null> {
  // `execFile` throws some errors, for example if the program's file has a capability that this process may not get.
  return new Promise<string | null>((settle) => {
    execFile(program, args, { timeout: COMMAND_MS_MAX }, (error, output, stderr) =>
      settle(error === null ? null : `${stderr}${output}`.trim() || error.message),
    );
  }).catch((error: unknown) => `${program}: ${errorText(error)}`);
}

/** Adds a remedy to the output of `ip` and `arping`. */
function withRemedy(why: string): string {
  if (/not permitted|EPERM/i.test(why))
    return `this server has no permission to set or announce addresses (${why}). Add the permission with systemctl edit lockstep, as described in docs/clients/listeners.md, and restart the server`;
  if (/address family not supported/i.test(why))
    return `${why}: allow AF_PACKET in RestrictAddressFamilies= of its service`;
  if (why.includes('perl ENOENT')) return `${why}: apt-get install -y perl-base`;
  if (why.includes('ENOENT')) return `${why}: apt-get install -y iproute2 iputils-arping`;
  return why;
}
