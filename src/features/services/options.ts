/** The options of services and addresses, and the rules between them. */
export {
  addressesOption,
  checkAddresses,
  type AddressOptions,
  type Addresses,
} from './core/address-options.ts';
export { serviceStopMsMax } from './core/stop-order.ts';
export { checkRegistry, registryOptions, type RegistryOptions } from './core/registry-options.ts';
export {
  checkServices,
  serviceLeaseMs,
  servicesOption,
  serviceTimeOptions,
  type ServiceOptions,
  type ServiceDefinitions,
} from './core/service-options.ts';
