export { End } from '../../../src/simulator/forwards/wire.ts';
