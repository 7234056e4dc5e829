/**
 * Each check of scripts/tidy.ts finds its error in a small project with one error of each kind, and none in a
 * correct project.
 */
import { cp, mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { bannedNames } from '../../scripts/tidy/banned.ts';
import { bannedIdioms } from '../../scripts/tidy/idioms.ts';
import { importDirections, starExports, unusedFiles } from '../../scripts/tidy/imports.ts';
import { brokenLinks } from '../../scripts/tidy/links.ts';
import { errorCodes, lockfileAddresses, madeTexts, profilesLoad } from '../../scripts/tidy/manual.ts';
import { openProject, type Finding, type Project } from '../../scripts/tidy/project.ts';
import { proofNames, SCENARIOS } from '../../scripts/tidy/proof.ts';
import { fileCircles, roomCircles, roomDirections } from '../../scripts/tidy/rooms.ts';
import { citedRules, rulesIn } from '../../scripts/tidy/rules.ts';
import { statementLedger } from '../../scripts/tidy/statements.ts';
import { takenThreads } from '../../scripts/tidy/threads.ts';
import { projectDirectory } from '../../src/profile/index.ts';
import type { StatementCoverage } from '../conformance/coverage.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

type Files = Readonly<Record<string, string>>;

const CLEAN: Files = {
  'src/base/index.ts': "export { a } from './a.ts';\n",
  'src/base/a.ts': 'export const a = 1;\n',
  'src/core/pair/PROTOCOL.md': 'x\n\n## 2. Rules\n\n**Ack.** An entry\n\n## 3. States\n',
  'src/core/pair/index.ts':
    "/** Source: PROTOCOL.md §2 Ack. */\nimport { a } from '../../base/index.ts';\nexport const b = a;\n",
  'src/runtime/index.ts': "import { b } from '../core/pair/index.ts';\nexport const later = async () => b;\n",
  'src/server/index.ts':
    "import { later } from '../runtime/index.ts';\nimport 'node:fs';\nexport const run = later;\n",
  'src/cli/main.ts':
    "import { run } from '../server/index.ts';\nvoid run();\nthrow new Error('LS_TEST_ONE');\n",
  'test/ack.test.ts': '// the claim (rule Ack)\n',
  'docs/ERRORS.md': '| `LS_TEST_ONE` | one |\n',
  'package-lock.json': '{ "packages": {} }\n',
};

async function project(more: Files = {}): Promise<Project> {
  const root = await scratchDirectory('tidy');
  for (const [path, text] of Object.entries({ ...CLEAN, ...more })) {
    await mkdir(dirname(join(root, path)), { recursive: true });
    await writeFile(join(root, path), text);
  }
  return openProject(root);
}

const words = (findings: readonly Finding[]): string[] =>
  findings.map(({ file, line, text }) => `${file}:${line}: ${text}`);

test('a clean project has no faults', async () => {
  const clean = await project();
  for (const check of [
    importDirections,
    roomDirections,
    fileCircles,
    roomCircles,
    starExports,
    unusedFiles,
    bannedNames,
    bannedIdioms,
    citedRules,
    errorCodes,
    brokenLinks,
    lockfileAddresses,
    takenThreads,
  ])
    expect(words(check(clean))).toEqual([]);
});

test.each<[string, Files, string]>([
  [
    'upwards',
    { 'src/base/a.ts': "import { b } from '../core/pair/index.ts';\nexport const a = b;\n" },
    'src/base/a.ts:1: src/base must not import src/core/pair/index.ts; it may import nothing',
  ],
  [
    'past a door',
    { 'src/core/pair/index.ts': "import { a } from '../../base/a.ts';\nexport const b = a;\n" },
    'src/core/pair/index.ts:1: src/base/a.ts is private to its directory; import its index.ts',
  ],
  [
    'of node: in the core',
    { 'src/core/pair/index.ts': "\nimport 'node:fs';\n" },
    'src/core/pair/index.ts:2: src/core/pair must not import node:fs; put what needs it behind a port in src/io',
  ],
  [
    'of a library outside the files that know it',
    { 'src/core/pair/index.ts': "import 'xstate';\n" },
    'src/core/pair/index.ts:1: xstate may be imported only by core/pair/machine.ts, core/pair/machine-setup.ts, core/pair/step.ts, core/pair/transition-table.ts; use their exports',
  ],
  [
    'loaded later',
    { 'src/runtime/index.ts': "export const x = () => import('../server/index.ts');\n" },
    'src/runtime/index.ts:1: src/runtime must not import src/server/index.ts; it may import base, core, ports',
  ],
  [
    'of a protocol where every protocol is served',
    { 'src/runtime/connections/connections.ts': "import '../../core/mqtt/index.ts';\n" },
    'src/runtime/connections/connections.ts:1: src/core/mqtt may be imported only by src/runtime/connections/mqtt and src/features/forwards/runtime/mqtt; the rest of the runtime is for all protocols',
  ],
])('an import %s is found', async (_, files, finding) => {
  expect(words(importDirections(await project(files)))).toEqual([finding]);
});

test('a circle of files is found once, also where only types are imported', async () => {
  const faulty = await project({
    'src/base/a.ts': "import type { B } from './b.ts';\nexport const a: B = 1;\n",
    'src/base/b.ts': "import type { C } from './c.ts';\nexport type B = C;\n",
    'src/base/c.ts': "import { a } from './a.ts';\nexport type C = typeof a;\n",
  });
  expect(words(fileCircles(faulty))).toEqual([
    'src/base/a.ts:1: imports itself through src/base/b.ts, src/base/c.ts, src/base/a.ts; move what they share to a file of its own',
  ]);
});

test('a circle of rooms is found, and a room that imports against the table', async () => {
  const circle = await project({
    'src/io/net/a.ts': "import type { b } from '../journal/b.ts';\n",
    'src/io/net/b.ts': 'export const b = 1;\n',
    'src/io/journal/a.ts': "import { b } from '../net/b.ts';\n",
    'src/io/journal/b.ts': 'export const b = 1;\n',
  });
  expect(words(fileCircles(circle))).toEqual([]);
  expect(words(roomCircles(circle))).toEqual([
    expect.stringContaining('src/io:1: the room journal imports itself through net'),
  ]);
  const upwards = await project({
    'src/core/broker/topics/a.ts': "\nimport { b } from '../queues/b.ts';\n",
    'src/core/broker/queues/b.ts': "import { c } from '../router.ts';\n",
    'src/core/broker/attic/d.ts': "import { c } from '../router.ts';\n",
  });
  expect(words(roomDirections(upwards)).sort()).toEqual([
    'src/core/broker/attic/d.ts:1: src/core/broker/attic is not a known room; say in scripts/tidy/rooms.ts what it may import',
    'src/core/broker/queues/b.ts:1: src/core/broker/queues must not import src/core/broker/router.ts; it may import operations, checkpoint',
    'src/core/broker/topics/a.ts:2: src/core/broker/topics must not import src/core/broker/queues/b.ts; it may import nothing',
  ]);
});

test('a file of no folder, a file that nobody imports and a door that hides what it opens are found', async () => {
  const faulty = await project({
    'src/misc/x.ts': '',
    'src/base/lonely.ts': '',
    'src/base/index.ts': "export * from './a.ts';\n",
  });
  expect(words(importDirections(faulty))).toEqual([
    expect.stringContaining('src/misc/x.ts:1: is not in a known directory'),
  ]);
  expect(words(unusedFiles(faulty)).map((line) => line.split(':')[0])).toEqual([
    'src/base/lonely.ts',
    'src/misc/x.ts',
  ]);
  expect(words(starExports(faulty))).toEqual([expect.stringContaining('src/base/index.ts:1: export *')]);
});

test.each([
  ['Date.now()', 'Date.now is banned here; use the Clock port'],
  ['new Date()', 'new Date is banned here; use the Clock port'],
  ['Math.random()', 'Math.random is banned here; use the Random port'],
  ['process.pid', 'process is banned here; take what is needed as a parameter'],
  ['setTimeout(() => 1, 2)', 'setTimeout is banned here; use the Clock port'],
  ['async () => 1', 'nothing waits here; return orders and let the runtime carry them out'],
])('in the core, %s is found', async (code, finding) => {
  const path = 'src/core/pair/index.ts';
  expect(words(bannedNames(await project({ [path]: `\nexport const x = ${code};\n` })))).toEqual([
    `${path}:2: ${finding}`,
  ]);
});

test('the runtime may wait, but not by a timer of its own; a word in a comment or a member of that name is no fault', async () => {
  const text = '// Date.now and process\nexport const x = async (o: { process: number }) => o.process;\n';
  expect(words(bannedNames(await project({ 'src/runtime/index.ts': text })))).toEqual([]);
  const timer = `${text}export const y = () => setInterval(x, 1);\n`;
  expect(words(bannedNames(await project({ 'src/runtime/index.ts': timer })))).toHaveLength(1);
});

test('a call that takes a thread of the journal is found in all that a server reaches, and nowhere else', async () => {
  const found = takenThreads(
    await project({
      'src/io/journal/index.ts': "export { open } from 'node:fs/promises';\n",
      'src/io/net/index.ts':
        "import { lookup } from 'node:dns';\nimport { readFileSync, type Stats } from 'node:fs';\nimport { createHash, scrypt } from 'node:crypto';\n",
      'src/server/index.ts':
        "import '../io/journal/index.ts';\nexport const run = () => import('../io/net/index.ts');\n",
      'src/cli/setup/init.ts': "import { readFile } from 'node:fs/promises';\n",
    }),
  );
  expect(words(found)).toEqual([
    'src/io/net/index.ts:1: lookup of node:dns takes a thread that the journal needs; import it from src/io/side-process',
    'src/io/net/index.ts:3: scrypt of node:crypto takes a thread that the journal needs; import it from src/io/side-process',
  ]);
});

test('an idiom that must be decoded is found in code, in a comment of two lines and on a page', async () => {
  const had = 'had';
  const idiomatic = await project({
    'src/base/a.ts': `/**\n * The port can't be\n * ${had}.\n */\nexport const a = 'it can be ${had}';\n`,
    'docs/ERRORS.md': `| \`LS_TEST_ONE\` | can't be ${had} |\n`,
  });
  expect(words(bannedIdioms(idiomatic))).toEqual([
    expect.stringContaining(`src/base/a.ts:2: "be ${had}" must be decoded; say what happens`),
    expect.stringContaining('src/base/a.ts:5: '),
    expect.stringContaining('docs/ERRORS.md:1: '),
  ]);
});

test('a vague subject, a hidden order and an unclear reference are found', async () => {
  const found = [['Who', 'ever'].join(''), ['is to', 'be'].join(' '), ['as', 'of `'].join(' ')];
  const comment = `/**\n${found.map((text) => ` * ${text}\n`).join('')} */\nexport const a = 1;\n`;
  const idiomatic = await project({ 'src/base/a.ts': comment });
  expect(words(bannedIdioms(idiomatic))).toEqual(
    found.map((text, n) => expect.stringContaining(`src/base/a.ts:${n + 2}: "${text}" must be decoded; `)),
  );
});

test('a rule that is cited nowhere in src or in test is found', async () => {
  const uncited = await project({
    'src/core/pair/index.ts': 'export const b = 1;\n',
    'test/ack.test.ts': '',
  });
  expect(words(citedRules(uncited))).toEqual([
    expect.stringContaining('PROTOCOL.md:5: rule Ack is cited nowhere in src/'),
    expect.stringContaining('PROTOCOL.md:5: rule Ack is cited nowhere in test/'),
  ]);
});

test('the rules of the protocol page are found by their bold names', async () => {
  const page = await readFile(join(projectDirectory, 'src/core/pair/PROTOCOL.md'), 'utf8');
  const names =
    'Ack Write Witness Refill Claim Relief Turn Consent Shrink Resume Yield Grow Fence Tail Stop Formats None Force Keeper';
  expect(
    rulesIn(page)
      .map(({ name }) => name)
      .join(' '),
  ).toBe(names);
});

/** Returns a PROOF.md, and a PRIOR-ART.md that has each scenario once, with these additional lines. */
const proof = (...more: readonly string[]): Files => ({
  'docs/PROOF.md': '`src/base/a.ts`\n',
  'test/PRIOR-ART.md': [
    ...Object.entries(SCENARIOS).flatMap(([letter, count]) =>
      Array.from({ length: count }, (_, n) =>
        n === 0 ? `- ${letter}1: no` : `| ${letter}${n + 1} | tried | by |`,
      ),
    ),
    ...more,
  ].join('\n'),
  'src/verify/simulator/faults/table.ts': 'export const FAULTS = {\n  crash: { weight: 1 },\n};\n',
  'src/verify/simulator/checkers/nothing-lost.ts': 'export function nothingLost() {}\n',
  'src/verify/explorer/rounds.ts': "round('the channel is cut', 1);\n",
  'scripts/chaos/kinds.ts': 'const kinds = {\n  kill: {\n  },\n};\n',
  'test/proof.test.ts':
    "test('one claim (Ack)', f);\ntest.each([1])('claim %i', f);\ntest(`claim of ${n} bytes`, f);\n",
});

test('a page of proof that cites what there is has no faults', async () => {
  const cites = [
    '`test/proof.test.ts: "one claim (Ack)"` `test/proof.test.ts: "claim %i"` `test/proof.test.ts: "claim of … bytes"` `test/proof.test.ts: "one…"`',
    '`fault: crash` `chaos: kill` `checker: nothingLost` `explore: "the channel is cut"` `src/base/a.ts` `npm test`',
  ];
  expect(words(proofNames(await project(proof(...cites))))).toEqual([]);
});

test.each([
  ['`test/proof.test.ts: "no such claim"`', '"no such claim" matches 0 titles in test/proof.test.ts'],
  ['`test/proof.test.ts: "…claim…"`', '"…claim…" matches 3 titles in test/proof.test.ts'],
  ['`test/none.test.ts: "one claim (Ack)"`', 'test/none.test.ts does not exist'],
  ['`test/scenarios/none.txt`', 'test/scenarios/none.txt does not exist'],
  ['`fault: crash, flood`', 'fault flood is not in src/verify/simulator/faults/'],
  ['`chaos: crash`', 'chaos crash is not in scripts/chaos/kinds.ts'],
  ['`checker: nothing`', 'checker nothing is not in src/verify/simulator/checkers/'],
  ['`explore: "a flood"`', '"a flood" matches 0 titles in src/verify/explorer/rounds.ts'],
  ['| A2 | twice | by |', 'scenario A2 is listed 2 times'],
  ['| A17 | one too many | by |', 'there is no scenario A17'],
])('on a page of proof %s is found', async (line, finding) => {
  expect(words(proofNames(await project(proof(line))))).toEqual([expect.stringContaining(finding)]);
});

test('the ways through the code name only files and functions that there are', async () => {
  const page = '`src/base/a.ts: a` `src/base/a.ts: b`\n`src/base/c.ts: a` `src/base/c.ts`\n';
  expect(words(proofNames(await project({ ...proof(), 'src/README.md': page })))).toEqual([
    'src/README.md:1: src/base/a.ts declares no b; name what it does declare',
    'src/README.md:2: src/base/c.ts does not exist; name a file that does',
    'src/README.md:2: src/base/c.ts does not exist; name a file that does',
  ]);
});

test('a page of proof that is missing, or forgets a scenario, is found', async () => {
  expect(words(proofNames(await project()))).toEqual([
    expect.stringContaining('docs/PROOF.md:1: is missing'),
    expect.stringContaining('test/PRIOR-ART.md:1: is missing'),
  ]);
  const files = proof();
  const shorter = (files['test/PRIOR-ART.md'] ?? '').replace('| B3 |', '| |');
  expect(words(proofNames(await project({ ...files, 'test/PRIOR-ART.md': shorter })))).toEqual([
    expect.stringContaining('scenario B3 is listed 0 times'),
  ]);
  const untrue = { ...files, 'docs/PROOF.md': '`src/none.ts`\n' };
  expect(words(proofNames(await project(untrue)))).toEqual([
    expect.stringContaining('docs/PROOF.md:1: src/none.ts does not exist'),
  ]);
});

test('an error code without an explanation, and an explanation without a code, are found', async () => {
  const faulty = await project({ 'docs/ERRORS.md': '# Errors\n`LS_TEST_TWO`\n' });
  expect(words(errorCodes(faulty))).toEqual([
    'src/cli/main.ts:3: LS_TEST_ONE is not in docs/ERRORS.md; add what it means and what to do',
    'docs/ERRORS.md:2: LS_TEST_TWO is used nowhere in src/; take it out',
  ]);
});

test('a link to a missing file or heading is found in pages, error texts and profiles', async () => {
  const faulty = await project({
    'docs/A.md':
      '# A\n## The `$SYS` topics\n## Twice\n## Twice\n```\n# Comment\n[a](none.md)\n```\n[a](#none)\n',
    'README.md': [
      '[a](docs/A.md#the-sys-topics) [a](docs/A.md#twice-1) [a](https://example.org/b.md) `[a](none.md)`',
      '![a](docs/none.png)',
      '[a](docs/A.md#comment)',
    ].join('\n'),
    'src/cli/errors.ts': [
      `export const a = 'see docs/A.md, "Twice", "Twice" in docs/A.md, or ERRORS.md';`,
      `export const b = 'see docs/A.md, "Once"';`,
      `export const c = 'see "Once" in docs/A.md, or NONE.md';`,
    ].join('\n'),
    'profiles/x/primary/peer.yaml': '# docs/A.md ("Once")\n# docs/B.md\n',
  });
  expect(words(brokenLinks(faulty)).map((line) => line.replace(/;.*/, ''))).toEqual([
    'README.md:2: docs/none.png does not exist',
    'README.md:3: docs/A.md has no heading #comment',
    'docs/A.md:9: docs/A.md has no heading #none',
    'src/cli/errors.ts:2: docs/A.md has no heading #once',
    'src/cli/errors.ts:3: docs/A.md has no heading #once',
    'src/cli/errors.ts:3: NONE.md does not exist',
    'profiles/x/primary/peer.yaml:1: docs/A.md has no heading #once',
    'profiles/x/primary/peer.yaml:2: docs/B.md does not exist',
  ]);
});

test('a manual of options that is out of date is found', async () => {
  expect(words(madeTexts(await project({ 'docs/OPTIONS.md': '# Options\n' })))).toEqual([
    'docs/OPTIONS.md:1: out of date; run npx tsx scripts/docs.ts',
  ]);
});

test('a profile that does not load, or that is of no server, is found', async () => {
  const faulty = await project({
    'profiles/x/primary/peer.yaml': 'server: primary\nnonsense: 1\n',
    'profiles/y.yaml': '',
  });
  const found = words(await profilesLoad(faulty));
  expect(found).toContain(
    'profiles/x/primary/peer.yaml:2: nonsense: unknown key; `lockstep options` lists all keys',
  );
  expect(found).toContainEqual(expect.stringContaining('profiles/y.yaml:1: is not the profile of a server'));
  await cp(join(projectDirectory, 'profiles'), join(faulty.root, 'profiles'), { recursive: true });
  await rm(join(faulty.root, 'profiles/x'), { recursive: true });
  await rm(join(faulty.root, 'profiles/y.yaml'));
  expect(await profilesLoad(faulty)).toEqual([]);
});

test('a lock file that names where to download from is found', async () => {
  const text = '{\n  "a": { "resolved": "https://registry.example/a.tgz" }\n}\n';
  expect(words(lockfileAddresses(await project({ 'package-lock.json': text })))).toEqual([
    expect.stringContaining('package-lock.json:2: names an address'),
  ]);
});

/** A specification with as many statements as are cited here: by titles, by tables, and as not applicable. */
const STATEMENTS: Files = {
  'test/cites.test.ts': [
    "test('a title cites [MQTT-1.1.1-1, MQTT-1.1.1-2]', f);",
    "for (const [clause, what] of [['MQTT-1.1.1-3', 'x'], ['MQTT5-1.1.1-1, MQTT5-1.1.1-2', 'y']])",
    '  test(`${what} is made [${clause}]`, f);',
  ].join('\n'),
};
const ledgerOf = (more: Partial<StatementCoverage> = {}): StatementCoverage => {
  const cited = ['MQTT-1.1.1-1', 'MQTT-1.1.1-2', 'MQTT-1.1.1-3', 'MQTT5-1.1.1-1', 'MQTT5-1.1.1-2'];
  const statements = [...cited, 'MQTT-2.1.1-1', 'MQTT5-2.1.1-1'].map(
    (id) => [id, { id, says: 'x', binds: 'both' }] as const,
  );
  return {
    statements: new Map(statements),
    notApplicable: { 'MQTT-2.1.1-1': 'why', 'MQTT5-2.1.1-1': 'why' },
    ...more,
  };
};

test('a ledger in which each statement is cited or not applicable has no faults', async () => {
  expect(words(statementLedger(await project(STATEMENTS), ledgerOf()))).toEqual([]);
});

test.each<[string, Files, Partial<StatementCoverage>, string]>([
  [
    'is nowhere',
    {},
    { notApplicable: { 'MQTT-2.1.1-1': 'why' } },
    'not-applicable.ts:1: MQTT5-2.1.1-1 is cited by no test',
  ],
  [
    'is cited by a test that is expected to fail',
    { 'test/fails.test.ts': "test.fails('broken [MQTT5-2.1.1-1]', f);" },
    { notApplicable: { 'MQTT-2.1.1-1': 'why' } },
    'not-applicable.ts:1: MQTT5-2.1.1-1 is cited by no test',
  ],
  [
    'is tested and not applicable',
    { 'test/more.test.ts': "test.each([1])('works (MQTT-2.1.1-1) %i', f);" },
    {},
    'not-applicable.ts:1: MQTT-2.1.1-1 is tested by test/more.test.ts; take it out',
  ],
  [
    'is listed and does not exist',
    {},
    { notApplicable: { 'MQTT-2.1.1-1': 'why', 'MQTT5-2.1.1-1': 'why', 'MQTT-2.1.1-2': 'why' } },
    'not-applicable.ts:1: MQTT-2.1.1-2 is not a statement; take it out',
  ],
  [
    'is cited and does not exist',
    { 'test/more.test.ts': '\n// Source: MQTT-1.1.1\n' },
    {},
    'test/more.test.ts:2: MQTT-1.1.1 is not a statement; cite one that',
  ],
  [
    'is cited under the number of the other version',
    { 'test/more.test.ts': "test('works [MQTT5-1.1.1-3]', f);" },
    {},
    'test/more.test.ts:1: MQTT5-1.1.1-3 is not a statement, but MQTT-1.1.1-3 is; MQTT- means 3.1.1',
  ],
])('a statement that %s is found', async (_, files, more, finding) => {
  const faulty = await project({ ...STATEMENTS, ...files });
  expect(words(statementLedger(faulty, ledgerOf(more)))).toEqual([expect.stringContaining(finding)]);
});
