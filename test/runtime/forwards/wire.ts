export { MemoryStream } from '../../../src/simulator/forwards/wire.ts';
