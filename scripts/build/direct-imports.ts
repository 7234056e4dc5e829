/**
 * Makes each import name the file that defines the value, instead of an index.ts that only exports it again. Otherwise,
 * esbuild makes a command load everything that any other command uses from that directory.
 */
import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import type { Plugin } from 'esbuild';

const IMPORT = /^import \{([^}]*)\} from '(\.[^']*\.ts)';/gm;
const REEXPORT = /^export \{([^}]*)\} from '(\.[^']*\.tsx?)';/gm;

type Origin = Readonly<{ file: string; name: string }>;

/** Reads `a, b as c, type D`, and leaves out the types. */
const valuesIn = (list: string): { name: string; alias: string }[] =>
  list.split(',').flatMap((entry) => {
    const [, name, alias = name] = /^\s*(\w+)(?: as (\w+))?\s*$/.exec(entry) ?? [];
    return name === undefined || alias === undefined ? [] : [{ name, alias }];
  });

const reexportsByFile = new Map<string, ReadonlyMap<string, Origin>>();

const reexportsIn = (file: string): ReadonlyMap<string, Origin> =>
  new Map(
    [...readFileSync(file, 'utf8').matchAll(REEXPORT)].flatMap(([, list = '', from = '']) =>
      valuesIn(list).map(({ name, alias }) => [alias, { file: resolve(dirname(file), from), name }] as const),
    ),
  );

function originOf({ file, name }: Origin): Origin {
  const reexports = reexportsByFile.get(file) ?? reexportsIn(file);
  reexportsByFile.set(file, reexports);
  const next = reexports.get(name);
  return next === undefined ? { file, name } : originOf(next);
}

export const directImports: Plugin = {
  name: 'direct-imports',
  setup: (bundler) =>
    bundler.onLoad({ filter: /\.tsx?$/ }, ({ path }) => ({
      loader: path.endsWith('x') ? 'tsx' : 'ts',
      contents: readFileSync(path, 'utf8').replace(IMPORT, (_, list: string, from: string) =>
        valuesIn(list)
          .map(({ name, alias }) => {
            const origin = originOf({ file: resolve(dirname(path), from), name });
            return `import { ${origin.name} as ${alias} } from ${JSON.stringify(origin.file)};`;
          })
          .join(''),
      ),
    })),
};
