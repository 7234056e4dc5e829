/** One whole server, independent of the implementation of its ports. */
export type { PluginHost, ServerPlugin } from './plugin.ts';
export { QUARANTINE_NOTE, type Quarantine } from './quarantine.ts';
export { ServerCore, type ServerPorts, type ServerSettings } from './server-core.ts';
export { pairLabel } from './pair-label.ts';
