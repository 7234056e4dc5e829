/**
 * Sets up the browser globals that the scripts of the web console use. Must be called before one of them is
 * imported.
 */
import { vi } from 'vitest';

export function inBrowser(hash = '', pathname = '/'): void {
  const kept = new Map<string, string>();
  vi.stubGlobal('location', { origin: 'https://srv-a:8380', pathname, hash });
  vi.stubGlobal('sessionStorage', {
    getItem: (name: string) => kept.get(name) ?? null,
    setItem: (name: string, text: string) => void kept.set(name, text),
    removeItem: (name: string) => void kept.delete(name),
  });
  const nothing = (): void => undefined;
  vi.stubGlobal('history', { replaceState: nothing });
  vi.stubGlobal('addEventListener', nothing);
  vi.stubGlobal('document', {
    body: { dataset: {} },
    hidden: false,
    addEventListener: nothing,
    removeEventListener: nothing,
  });
}
