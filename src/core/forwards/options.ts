/** The options of forwards, and the rules between them. */
export { checkForwards } from './check.ts';
export { forwardWarnings } from './warnings.ts';
export { forwardsOption, type Forward, type Forwards } from './forward-options.ts';
