/** The platform that this process runs on. */
import { linux } from './linux.ts';
import { macos } from './macos.ts';
import type { Platform } from './platform.ts';
import { windows } from './windows.ts';

const KNOWN: Partial<Record<NodeJS.Platform, Platform>> = { linux, win32: windows, darwin: macos };

/** Any other system is treated like macOS, which assumes least. */
export const platform: Platform = KNOWN[process.platform] ?? { ...macos, name: process.platform };
