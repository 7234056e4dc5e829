/**
 * Monitors the network through which clients reach this server: the link of the interface that they use, and the
 * address that must respond. After a single failure, the result is open. After repeated ones, the need counts as
 * missing until it has been met steadily. Source: PROTOCOL.md §2 Yield; core/pair/needs.ts.
 */
import type { Cancel, Clock } from '../../base/index.ts';
import { met, type KnownAddress, type Need } from '../../core/pair/index.ts';
import type { ClientNetwork, Link } from '../../ports/index.ts';
import type { Looks } from './looks.ts';

export type ClientWatchParts = Readonly<{
  clock: Clock;
  looks: Looks;
  network: ClientNetwork;
  /** The address under which clients know this server; null if it is not known. */
  address: () => KnownAddress | null;
  hasPeer: () => boolean;
  run: (work: Promise<void>) => void;
}>;

const INTERVAL_MS = 1_000;
/**
 * A need counts as missing after FAILURE_THRESHOLD failures in the last WINDOW_CHECKS checks, and as met again when
 * all of them have passed.
 */
const LOOKS = 10;
const LOST = 3;

export class ClientWatch {
  readonly #parts: ClientWatchParts;
  readonly #failures = new Map<Need, readonly boolean[]>();
  #timer: Cancel = () => undefined;
  #isOver = false;

  constructor(parts: ClientWatchParts) {
    this.#parts = parts;
  }

  start(): void {
    this.#parts.run(this.#look());
  }

  stop(): void {
    this.#isOver = true;
    this.#timer();
  }

  async #look(): Promise<void> {
    await Promise.all([this.#lookAtLink(), this.#lookAtAnswer()]);
    if (!this.#isOver) this.#timer = this.#parts.clock.after(INTERVAL_MS, () => this.start());
  }

  async #lookAtLink(): Promise<void> {
    const { network, address, hasPeer } = this.#parts;
    const known = address();
    const link = await network.link(known?.host ?? '');
    // It is only an assumption that clients also use the address of the private network. Its link is also
    // down if the other machine is off, and clients may use another network.
    const isAssumed = known?.isAssumed === true;
    if (link === null || (isAssumed && !link.isUp && !hasPeer())) {
      this.#forget('cable');
      this.#forget('networks');
      return;
    }
    const noteLink = (need: Need, { isUp, sight }: Pick<Link, 'isUp' | 'sight'>): void =>
      this.#note(need, isUp, isAssumed ? LOOKS : LOST, {
        value: sight,
        why: sight,
        remedy: 'check its network to the clients: cable, switch and address',
      });
    noteLink('cable', link);
    if (link.isUp && link.each !== null) noteLink('networks', link.each);
    else this.#forget('networks');
  }

  async #lookAtAnswer(): Promise<void> {
    const answer = await this.#parts.network.answer();
    if (answer === null) return;
    const { host, answers } = answer;
    this.#note('clients', answers, LOST, {
      value: `${host} ${answers ? 'answers' : 'does not answer'}`,
      why: `${host} is not responding to this server, so clients may be unable to reach the server`,
      remedy: 'check the network to clientNetwork.host, or correct clientNetwork.host and clientNetwork.port',
    });
  }

  #note(
    need: Need,
    isWell: boolean,
    lost: number,
    words: Readonly<Record<'value' | 'why' | 'remedy', string>>,
  ): void {
    const { looks } = this.#parts;
    const failures = [...(this.#failures.get(need) ?? []), !isWell].slice(-LOOKS);
    this.#failures.set(need, failures);
    const count = failures.filter(Boolean).length;
    const former = looks.at(need);
    const { value, remedy } = words;
    if (count >= (former?.isMet === false ? 1 : lost)) {
      // The link is up at the moment, but the problem may return.
      const why = isWell && former !== null ? former.why : words.why;
      return looks.note(need, { isMet: false, value, why, remedy });
    }
    looks.note(need, count === 0 ? met(value) : { ...met(value), isMet: null });
  }

  /** The state of the link can no longer be determined. */
  #forget(need: Need): void {
    this.#failures.delete(need);
    this.#parts.looks.forget(need);
  }
}
