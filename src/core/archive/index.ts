/** The decisions of an archive that follows a pair, which the simulator shares. Source: docs/internals/archive.md. */
export { authorityOf, nextStep, type Offering, type Step } from './next-step.ts';
