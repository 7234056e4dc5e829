/** The options of services and addresses, and the rules between them. */
export { addressesOption, checkAddresses, type AddressOptions, type Addresses } from './address-options.ts';
export { serviceStopMsMax } from './ending.ts';
export { checkRegistry, registryOptions, type RegistryOptions } from './registry-options.ts';
export {
  checkServices,
  serviceLeaseMs,
  servicesOption,
  serviceTimeOptions,
  type ServiceOptions,
  type ServiceDefinitions,
} from './service-options.ts';
