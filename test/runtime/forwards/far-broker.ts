export { SimRemoteBroker } from '../../../src/simulator/forwards/far-broker.ts';
