/** The plugins that have begun since this server became active. In a quarantine, those are not all. */
import type { QuarantineReport } from '../../reports/index.ts';
import type { BrokerPlugin } from './broker-plugin.ts';

export type Allowed = QuarantineReport['allows'] | 'everything';

const mayRun = ({ inQuarantine }: BrokerPlugin, allowed: Allowed): boolean =>
  allowed === 'everything' || inQuarantine === 'runs' || (allowed === 'clients' && inQuarantine !== 'waits');

export class RunningPlugins {
  all: readonly BrokerPlugin[] = [];
  /** Those that can throttle clients. */
  throttling: readonly BrokerPlugin[] = [];
  /** Those that are called after deliveries, which is several times for each entry. */
  delivering: readonly BrokerPlugin[] = [];
  readonly #known: readonly BrokerPlugin[];

  constructor(known: readonly BrokerPlugin[]) {
    this.#known = known;
  }

  /** Begins those that may run and have not begun, and returns them. */
  begin(allowed: Allowed): readonly BrokerPlugin[] {
    const added = this.#known.filter((plugin) => mayRun(plugin, allowed) && !this.all.includes(plugin));
    this.#set(this.#known.filter((plugin) => added.includes(plugin) || this.all.includes(plugin)));
    for (const plugin of added) plugin.begin?.();
    return added;
  }

  end(): void {
    for (const plugin of this.all) plugin.end?.();
    this.#set([]);
  }

  #set(all: readonly BrokerPlugin[]): void {
    this.all = all;
    this.throttling = all.filter((plugin) => plugin.isThrottling !== undefined);
    this.delivering = all.filter((plugin) => plugin.delivered !== undefined);
  }
}
