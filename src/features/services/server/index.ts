/** Services and floating addresses in a running server. */
export { databaseRegistry, servicePrograms } from './adapters.ts';
export { ServerServices } from './services.ts';
