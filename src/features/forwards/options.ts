/** The options of forwards, and the rules between them. */
export { checkForwards } from './core/check.ts';
export { forwardWarnings } from './core/warnings.ts';
export { enabledForwards, forwardsOption, type Forward, type Forwards } from './core/forward-options.ts';
