/**
 * The switch for the warm-up. A server runs the code of a takeover after its start, so that the first real one is
 * quick. `LOCKSTEP_WARM_UP=no` saves that CPU time, for servers that only run briefly, as in tests.
 */
export const isWarmUpEnabled = (): boolean => process.env['LOCKSTEP_WARM_UP'] !== 'no';
