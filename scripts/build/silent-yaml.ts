/**
 * Gives the library yaml a `process` without an environment. With `LOG_STREAM` or `LOG_TOKENS` set, it would print every
 * profile that it reads, with its secrets. Its warnings quote the profile too. The variables themselves must stay,
 * because services may need them.
 */
import type { Plugin } from 'esbuild';

export const silentYaml: Plugin = {
  name: 'silent-yaml',
  setup: (bundler) => {
    bundler.onResolve({ filter: /^(node:)?process$/ }, ({ importer }) =>
      /node_modules[\\/]yaml[\\/]/.test(importer) ? { path: 'process', namespace: 'silent-yaml' } : null,
    );
    bundler.onLoad({ filter: /^process$/, namespace: 'silent-yaml' }, () => ({
      contents: 'export const env = {}; export function emitWarning() {}',
    }));
  },
};
