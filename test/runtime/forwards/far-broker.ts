export { FarBroker } from '../../../src/simulator/forwards/far-broker.ts';
