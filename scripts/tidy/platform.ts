/** Keeps questions about the operating system, and calls whose meaning depends on it, in src/io/platform/. */
import * as ts from 'typescript/ast';
import { at, type Finding, type Project } from './project.ts';

const SEAM = 'src/io/platform/';

/** Names that only the seam may take from these modules. */
const MEMBERS: Readonly<Record<string, RegExp>> = {
  process: /^platform$/,
  os: /^(platform|type|homedir|EOL)$/,
  path: /^win32$/,
  fs: /^(rename|rm|unlink)(Sync)?$/,
  'fs/promises': /^(rename|rm|unlink)$/,
};
/** Where these are missing, `|` drops them without an error. */
const FLAGS = /^O_(D?SYNC|DIRECT)$/;
const NAMES = /^(win32|darwin|fs-ext|fs-native-extensions)$/;

/** Code that is refused on other platforms. */
const ONLY_LINUX = /^src\/features\/services\/io\/programs\//;
/** These read Linux's tables, and take a missing one as "not known". */
const TABLE_READERS =
  /^src\/((core|server)\/doctor\/|(cli\/drop-privileges|io\/arbitration\/(frozen-server|relief-check)|io\/net\/(interfaces|port-table)|io\/system\/open-files|io\/witness-client\/info|server\/settings\/listen-check|setup\/machine)\.ts$)/;

export const platformQuestions = ({ sources }: Project): Finding[] =>
  sources
    .filter(({ path }) => path.startsWith('src/') && !path.startsWith(SEAM))
    .flatMap((source) => {
      const findings: Finding[] = [];
      const visit = (node: ts.Node): void => {
        if (isQuestion(node, source.path))
          findings.push(
            at(source, node.getStart(), `${node.getText()} depends on the operating system; use ${SEAM}`),
          );
        else node.forEachChild(visit);
      };
      visit(source.tree);
      return findings;
    });

function isQuestion(node: ts.Node, path: string): boolean {
  if (ts.isIdentifier(node)) return FLAGS.test(node.text);
  if (ts.isStringLiteralLikeNode(node) || ts.isTemplateHead(node)) {
    const isTable = /^\/(proc|sys)\//.test(node.text) && !TABLE_READERS.test(path) && !ONLY_LINUX.test(path);
    return isTable || FLAGS.test(node.text) || NAMES.test(node.text);
  }
  const [owner = '', name = ''] = memberIn(node).map((part) =>
    part?.getText().replaceAll(/'|node:|globalThis\./g, ''),
  );
  if (owner === 'platform')
    return name === 'name' && (ts.isBinaryExpression(node.parent) || ts.isSwitchStatement(node.parent));
  if (owner.startsWith('fs') && ONLY_LINUX.test(path)) return false;
  return Object.hasOwn(MEMBERS, owner) && MEMBERS[owner]?.test(name) === true;
}

/** Returns the object or module, and the name that the node takes from it. */
function memberIn(node: ts.Node): readonly (ts.Node | undefined)[] {
  if (ts.isPropertyAccessExpression(node)) return [node.expression, node.name];
  if (ts.isElementAccessExpression(node)) return [node.expression, node.argumentExpression];
  if (ts.isImportSpecifier(node) && ts.isImportDeclaration(node.parent.parent.parent))
    return [node.parent.parent.parent.moduleSpecifier, node.propertyName ?? node.name];
  if (ts.isBindingElement(node) && ts.hasInitializer(node.parent.parent))
    return [node.parent.parent.initializer, node.propertyName ?? node.name];
  return [];
}
