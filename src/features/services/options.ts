/** The options of services and addresses, and the rules between them. */
export { addressesOption, checkAddresses } from './core/address-options.ts';
export { serviceStopMsMax } from './core/stop-order.ts';
export { checkRegistry, registryOptions } from './core/registry-options.ts';
export { checkServices, servicesOption, serviceTimeOptions } from './core/service-options.ts';
