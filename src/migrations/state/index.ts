export { inferOwnSettings } from './own-settings.ts';
