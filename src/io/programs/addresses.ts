/**
 * Keeps a floating address (virtual IP) on this machine's interface until the server releases it. The address has
 * a lifetime in the kernel and is renewed. If nothing renews it any more, the kernel removes it. Neighbours are
 * informed immediately and then repeatedly, because a switch may still send traffic to the other machine.
 */
import { execFile } from 'node:child_process';
import { networkInterfaces } from 'node:os';
import { errorText } from '../../base/index.ts';
import type { HeldAddress } from '../../ports/index.ts';
import { formOf, type AddressForm } from './address-form.ts';
import { announcements, arpingAt } from './announcement.ts';
import { sleepingClock } from './messages.ts';

const LIFETIME_S = 5;
const RENEWAL_MS = 1_000;
/**
 * When neighbours are informed after the address was added; after that, each minute. While a frozen machine
 * still has the address, its kernel may announce it to the neighbours again.
 */
const TELL_AT_MS = [0, 1_000, 2_000, 3_000, 5_000, 30_000];
const TELL_AGAIN_MS = 60_000;
const FOREIGN_AFTER_MS = 2 * LIFETIME_S * 1_000;
const COMMAND_MS_MAX = 3_000;
/**
 * How `ip` reports that this machine can't have the address at all. For the removal of an address that is not
 * there, it reports something else.
 */
const IMPOSSIBLE = /not (?:permitted|supported)|cannot find device|ENOENT/i;
const UNTOLD = 'its neighbours were not notified, and may send to the other server for up to a minute';

/** `foreign`: another machine has the address too. `failed`: this machine can't get it. */
export type AddressWord = Readonly<{ is: 'here' | 'gone' | 'foreign' | 'failed'; why: string }>;

export class KeptAddress {
  readonly #device: string;
  readonly #form: AddressForm;
  readonly #tell: (word: AddressWord) => void;
  #until = -Infinity;
  #said: AddressWord = { is: 'gone', why: '' };
  #since: number | null = null;
  #told = 0;
  #isBusy = false;
  /** True if the interface had no other address in that network when this one was added. */
  #isAlone = false;
  /** Why neighbours could not be informed; empty if they were. */
  #silence = '';

  constructor(address: HeldAddress, tell: (word: AddressWord) => void) {
    this.#device = address.interface;
    this.#form = formOf(address, LIFETIME_S);
    this.#tell = tell;
    // The kernel would remove an earlier process's address too, but later.
    void this.#remove();
    setInterval(() => void this.#look(), RENEWAL_MS);
  }

  /** `until`: in the time of `sleepingClock`. */
  hold(until: number): void {
    this.#until = until;
    if (sleepingClock() < until !== (this.#since !== null)) void this.#look();
  }

  /** Removes the address, because the server is gone. */
  async leave(): Promise<void> {
    this.#until = -Infinity;
    if (this.#since !== null) await this.#remove();
  }

  async #look(): Promise<void> {
    if (this.#isBusy) return;
    this.#isBusy = true;
    try {
      if (sleepingClock() < this.#until) await this.#renew();
      else if (this.#since !== null || this.#said.is === 'failed') await this.#remove();
    } finally {
      this.#isBusy = false;
    }
  }

  async #renew(): Promise<void> {
    if (this.#since === null) this.#isAlone = !this.#hasNear();
    const { place, life, way } = this.#form;
    let why = await ran(['ip', 'addr', 'replace', ...place, ...life]);
    if (why === null && this.#isAlone && way !== null) why = await ran(way);
    if (why !== null) return this.#say({ is: 'failed', why: withRemedy(why) });
    // This machine may have slept in between. Another one then has the address, and neighbours must not be
    // told otherwise.
    if (sleepingClock() >= this.#until) return this.#remove();
    if (this.#since === null) {
      this.#since = sleepingClock();
      this.#told = 0;
    }
    if (this.#said.is !== 'foreign') this.#say({ is: 'here', why: this.#silence });
    const due = TELL_AT_MS[this.#told] ?? (this.#told - TELL_AT_MS.length + 1) * TELL_AGAIN_MS;
    if (sleepingClock() - this.#since < due) return;
    this.#told += 1;
    void this.#tellNeighbours();
  }

  async #remove(): Promise<void> {
    const hadIt = this.#since !== null;
    this.#since = null;
    const why = await ran(['ip', 'addr', 'del', ...this.#form.place]);
    // A standby that can't get the address reports that before it has to take over.
    if (why !== null && IMPOSSIBLE.test(why)) this.#say({ is: 'failed', why: withRemedy(why) });
    else if (hadIt || this.#said.is === 'failed') this.#say({ is: 'gone', why: '' });
  }

  /** Whether the interface has another address in that network. */
  #hasNear(): boolean {
    return Object.entries(networkInterfaces()).some(
      ([name, has = []]) =>
        name.split(':')[0] === this.#device && has.some(({ address }) => this.#form.isNear(address)),
    );
  }

  /** Informs the neighbours, and checks whether another machine has the address. */
  async #tellNeighbours(): Promise<void> {
    const { plain, isIPv6 } = this.#form;
    const own = networkInterfaces()[this.#device]?.[0]?.mac ?? '';
    const faults = await Promise.all(announcements(this.#device, this.#form, own).map(ran));
    const since = this.#since;
    if (since === null) return;
    const fault = faults.find((one) => one !== null) ?? null;
    this.#silence = fault === null ? '' : `${UNTOLD}: ${withRemedy(fault)}`;
    if (this.#silence !== '') return this.#say({ is: 'here', why: this.#silence });
    // A frozen server keeps the address for its lifetime.
    if (isIPv6 || sleepingClock() - since < FOREIGN_AFTER_MS) return;
    const other = await ran(['arping', '-D', ...arpingAt(this.#device, plain)]);
    const mac = /\[([0-9A-F:]{17})\]/i.exec(other ?? '')?.[1];
    this.#say(
      mac === undefined
        ? { is: 'here', why: '' }
        : { is: 'foreign', why: `the machine with MAC address ${mac} has it too` },
    );
  }

  #say(word: AddressWord): void {
    const { is, why } = this.#said;
    if (word.is === is && word.why === why) return;
    this.#said = word;
    this.#tell(word);
  }
}

/** Runs a program. Null if it exits with 0, otherwise all of its output. */
function ran([program = '', ...words]: readonly string[]): Promise<string | null> {
  // `execFile` throws some errors, for example if the program's file has a capability that this process may not get.
  return new Promise<string | null>((settle) => {
    execFile(program, words, { timeout: COMMAND_MS_MAX }, (error, output, said) =>
      settle(error === null ? null : `${said}${output}`.trim() || error.message),
    );
  }).catch((error: unknown) => `${program}: ${errorText(error)}`);
}

/** Adds a remedy to the output of `ip` and `arping`. */
function withRemedy(why: string): string {
  if (/not permitted|EPERM/i.test(why))
    return `this server has no permission to set or announce addresses (${why}). Add the permission with systemctl edit lockstep, as described in docs/SERVICES.md, and restart the server`;
  if (/address family not supported/i.test(why))
    return `${why}: allow AF_PACKET in RestrictAddressFamilies= of its service`;
  if (why.includes('perl ENOENT')) return `${why}: apt-get install -y perl-base`;
  if (why.includes('ENOENT')) return `${why}: apt-get install -y iproute2 iputils-arping`;
  return why;
}
