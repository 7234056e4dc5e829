/**
 * Checks that only the journal and the state use Node's thread pool. Nothing else that a server loads may
 * import calls that use it. The side process makes those calls. Source: src/io/side-process/.
 */
import { dirname, join, normalize } from 'node:path';
import * as ts from 'typescript/ast';
import { at, type Finding, type Project } from './project.ts';

const ENTRY_POINTS = ['src/server/index.ts', 'src/cli/lifecycle/serve-process.ts'];

/** Files that may use it, with everything they import. */
const THREAD_POOL_USERS: readonly string[] = [
  'src/io/journal/',
  'src/io/store/',
  'src/io/side-process/',
  // These are read before the server runs.
  'src/profile/',
  'src/rescue/read-backup.ts',
  // Kernel tables, which never block.
  'src/io/net/port-table.ts',
  'src/io/system/open-files.ts',
  // For commands. A server passes its own functions.
  'src/io/system/safe-overwrite.ts',
  'src/io/system/incremental-sync.ts',
  // For the journal, the store and the side process.
  'src/io/platform/',
];

/** Functions of these modules that need no thread. */
const QUICK: Readonly<Record<string, RegExp>> = {
  'node:fs/promises': /^$/,
  'node:fs': /Sync$|^constants$|^watch$/,
  'node:dns': /^$/,
  'node:dns/promises': /^$/,
  'node:zlib': /^(constants|crc32)$|Sync$/,
  'node:crypto': /^(?!pbkdf2$|scrypt$|hkdf$|generateKey(Pair)?$|randomFill$|checkPrime$|generatePrime$)/,
};

export function takenThreads({ sources }: Project): Finding[] {
  const known = new Map(sources.map((source) => [source.path, source]));
  const findings: Finding[] = [...ENTRY_POINTS, ...THREAD_POOL_USERS]
    .filter((path) => !sources.some((source) => source.path.startsWith(path)))
    .map((path) => ({
      file: path,
      line: 1,
      text: 'does not exist; correct the path in scripts/tidy/threads.ts',
    }));
  // A loop over a set includes elements that are added during the loop.
  const reached = new Set(ENTRY_POINTS);
  for (const path of reached) {
    const source = known.get(path);
    if (source === undefined || THREAD_POOL_USERS.some((owner) => path.startsWith(owner))) continue;
    for (const { from, names, offset } of importsIn(source.tree)) {
      if (from.startsWith('.')) reached.add(normalize(join(dirname(path), from)));
      const quick = QUICK[from];
      const name = quick === undefined ? undefined : names.find((one) => !quick.test(one));
      if (name !== undefined)
        findings.push(
          at(
            source,
            offset,
            `${name} of ${from} takes a thread that the journal needs; import it from src/io/side-process`,
          ),
        );
    }
  }
  return findings;
}

type Import = Readonly<{ from: string; names: readonly string[]; offset: number }>;

/** Skips imports of types. `*` stands for an import of the whole module. */
function importsIn(tree: ts.SourceFile): Import[] {
  const found: Import[] = [];
  const visit = (node: ts.Node): void => {
    const isImport =
      ts.isImportDeclaration(node) && node.importClause?.phaseModifier !== ts.SyntaxKind.TypeKeyword;
    const isExport = ts.isExportDeclaration(node) && !node.isTypeOnly;
    const from =
      isImport || isExport
        ? node.moduleSpecifier
        : ts.isCallExpression(node) && node.expression.kind === ts.SyntaxKind.ImportKeyword
          ? node.arguments[0]
          : undefined;
    if (from !== undefined && ts.isStringLiteral(from))
      found.push({ from: from.text, names: isImport ? namesOf(node) : ['*'], offset: node.getStart() });
    node.forEachChild(visit);
  };
  visit(tree);
  return found;
}

function namesOf({ importClause }: ts.ImportDeclaration): string[] {
  if (importClause === undefined) return [];
  const named = importClause.namedBindings;
  if (named === undefined || !ts.isNamedImports(named)) return ['*'];
  return named.elements.filter((one) => !one.isTypeOnly).map((one) => (one.propertyName ?? one.name).text);
}
