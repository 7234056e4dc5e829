/**
 * Bundles the program, because Node needs much longer to load a thousand small files than a few large ones. The code
 * is not minified, and a comment names the source file of each part: see src/io/system/bundle.ts.
 */
import { gzipSync } from 'node:zlib';
import { build, type BuildOptions, type Plugin } from 'esbuild';
import { PROBLEM_HELP } from '../../src/web/problem-help.ts';
import { directImports } from './direct-imports.ts';
import { UNBUNDLED } from './libraries.ts';
import { joinedJava } from './java.ts';
import { licences } from './licences.ts';
import { sbom, SBOM } from './sbom.ts';
import { silentYaml } from './silent-yaml.ts';

export type Output = Readonly<{ path: string; contents: Uint8Array | string }>;

/** CommonJS libraries load the modules of Node with `require`. */
export const REQUIRE_BANNER =
  "import { createRequire as newRequire } from 'node:module';\nconst require = newRequire(import.meta.url);";

const COMMON = {
  bundle: true,
  format: 'esm',
  write: false,
  metafile: true,
  logLevel: 'warning',
  legalComments: 'none',
} as const satisfies BuildOptions;

const problemHelp: Plugin = {
  name: 'problem-help',
  setup: (plugin) =>
    plugin.onLoad({ filter: /problem-help\.ts$/ }, () => ({
      contents: `export const PROBLEM_HELP = ${JSON.stringify(PROBLEM_HELP)};`,
    })),
};

/** `processes`: the entry points of child processes and threads. Returns the files of dist/. */
export async function bundle(processes: readonly string[]): Promise<Output[]> {
  // All files are in one directory, so that the code finds the others, and package.json two levels up.
  const program = {
    ...COMMON,
    platform: 'node',
    target: 'node26',
    outdir: 'dist/cli',
    entryNames: '[name]',
    // ws and pg work without the last two.
    external: [...UNBUNDLED, 'utf-8-validate', 'pg-native'],
    plugins: [directImports, silentYaml],
    banner: { js: REQUIRE_BANNER },
  } satisfies BuildOptions;
  const web = {
    ...COMMON,
    minify: true,
    plugins: [problemHelp, directImports],
    jsx: 'automatic',
    jsxImportSource: 'preact',
    outdir: 'dist/web',
  } satisfies BuildOptions;

  const results = await Promise.all([
    // Each command is a file of its own.
    build({ ...program, entryPoints: ['src/cli/main.ts'], splitting: true }),
    // scripts/after-install.mjs uses install-paths.ts.
    build({ ...program, entryPoints: [...processes, 'src/profile/install-paths.ts'] }),
    // The pages other than Now are a file of their own.
    build({ ...web, entryPoints: { app: 'src/web/main.tsx' }, target: 'es2022', splitting: true }),
    // The page loads this from either server.
    build({ ...web, entryPoints: ['src/web/pages/manual-view.ts'], target: 'es2022' }),
    build({ ...web, entryPoints: ['src/web/initial-html.tsx'], platform: 'node', target: 'node26' }),
  ]);
  const outputs = results.flatMap(({ outputFiles }) => outputFiles);
  const libraries = librariesOf(results.flatMap(({ metafile }) => Object.keys(metafile.inputs)));
  return [
    ...outputs,
    // A server sends the compressed scripts as they are.
    ...outputs
      .filter(({ path }) => /[\\/]dist[\\/]web[\\/](?!initial-html)[^\\/]+\.js$/.test(path))
      .map(({ path, contents }) => ({ path: `${path}.gz`, contents: gzipSync(contents, { level: 9 }) })),
    { path: 'dist/mover/Mover.java', contents: joinedJava('src/cli/move/java', 'Mover.java') },
    { path: 'dist/THIRD-PARTY-LICENSES.txt', contents: licences(libraries) },
    { path: SBOM, contents: sbom(libraries) },
  ];
}

/** Returns the directories of the libraries to which these files belong. */
export const librariesOf = (files: readonly string[]): string[] =>
  [...new Set(files.flatMap((path) => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? []))].sort();
