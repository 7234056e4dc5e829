export { MemoryStream } from '../../../../src/verify/simulator/forwards/memory-stream.ts';
