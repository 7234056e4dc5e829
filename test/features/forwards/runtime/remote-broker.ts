export { SimRemoteBroker } from '../../../../src/verify/simulator/forwards/sim-remote-broker.ts';
