/**
 * The arm64 packages, built on x64 and run in an emulator. Source: docs/setup/install.md.
 *
 * @module-tag long
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { idOf } from '../../scripts/build/sbom.ts';
import { CROSS_COMPILER } from '../../scripts/package/architecture.ts';
import { makeDeb } from '../../scripts/package/deb.ts';
import { whyNoOfficialNode } from '../../scripts/package/official-node.ts';
import { GLIBC } from '../../scripts/package/root.ts';
import { makeRpm } from '../../scripts/package/rpm.ts';
import { run } from '../../scripts/package/run.ts';
import { nodeComponents } from '../../scripts/package/sbom.ts';
import { makeNpmPackage, stageTree } from '../../scripts/package/tree.ts';
import { requestWitnessInfo, witnessKey } from '../../src/io/witness-client/index.ts';
import { witnessFile } from '../../src/setup/index.ts';
import { listedInSbom, workplace } from '../support/processes/package-contents.ts';

const QEMU = 'qemu-aarch64-static';
const mayEmulate = [QEMU, CROSS_COMPILER.CXX, 'micromamba', 'rpmbuild'].every(
  (program) => spawnSync(program, ['--version']).status === 0,
);
if (!mayEmulate)
  console.warn(
    'no qemu-user-static, g++-aarch64-linux-gnu, micromamba or rpm: the arm64 packages are not tested',
  );
const noNode = whyNoOfficialNode('arm64');
if (noNode !== null) console.warn(`The arm64 build is not tested, because ${noNode}`);

describe.runIf(mayEmulate && noNode === null)('on 64-bit Arm', () => {
  const at = { work: '', deb: '', rpm: '', program: '' };
  /** The arguments with which the emulator runs the Node.js of the .deb, with Debian's libraries for arm64. */
  const node = (...words: string[]): string[] => [
    '-L',
    '/usr/aarch64-linux-gnu',
    join(at.program, 'bin/node'),
    ...words,
  ];
  const lockstep = (...words: string[]): string[] => node(join(at.program, 'dist/cli/main.js'), ...words);

  beforeAll(() => {
    const work = workplace();
    const tree = join(work, 'tree');
    stageTree(makeNpmPackage(work), tree, 'arm64');
    const [deb, rpm] = [makeDeb(tree, work, work, 'none'), makeRpm(tree, work, work, 'w.ufdio')];
    run('dpkg-deb', ['--extract', deb, join(work, 'root')]);
    Object.assign(at, { work, deb, rpm, program: join(work, 'root/usr/lib/lockstep/package') });
    return () => rmSync(work, { recursive: true });
  }, 1_200_000);

  test('the packages name their processor and their libraries', () => {
    expect(run('dpkg-deb', ['--field', at.deb, 'Architecture', 'Depends'])).toMatch(/arm64\n.*libatomic1/);
    expect(run('rpm', ['-qp', '--qf', '%{ARCH} [%{REQUIRES} ]', at.rpm])).toMatch(/^aarch64 .*libatomic/);
  });

  test('the SBOM has the libraries that this Node reports', () => {
    const versions = JSON.parse(run(QEMU, node('-p', 'JSON.stringify(process.versions)')));
    expect(listedInSbom(at.program)).toEqual(expect.arrayContaining(nodeComponents(versions).map(idOf)));
  });

  test('every add-on is for Arm, and needs no newer C library than the packages require', () => {
    const files = readdirSync(at.program, { recursive: true, encoding: 'utf8' });
    const addOns = files.filter((file) => file.endsWith('.node'));
    // msgpackr has none for Arm with glibc, and uses JavaScript there.
    expect(addOns).toHaveLength(3);
    for (const file of ['bin/node', ...addOns]) {
      const about = run('readelf', ['--file-header', '--version-info', join(at.program, file)]);
      expect(about, file).toMatch(/Machine: +AArch64/);
      const minors = [...about.matchAll(/GLIBC_2\.(\d+)/g)].map(([, minor]) => Number(minor));
      expect(Math.max(...minors), file).toBeLessThanOrEqual(Number(GLIBC.split('.')[1]));
    }
  });

  test("a server's add-ons load, lock a file and store a value", () => {
    const script = `
      const { openSync } = require('node:fs');
      const { flockSync } = require('fs-ext');
      const lock = () => flockSync(openSync('${at.work}/lock', 'w'), 'exnb');
      lock();
      try { lock(); } catch (error) { console.log(process.arch, error.code); }
      const state = require('lmdb').open('${at.work}/state');
      state.putSync('key', 'value');
      console.log(state.get('key'));
      console.log(String(require('bufferutil').mask).includes('native code'));`;
    expect(run(QEMU, node('-e', script), { directory: at.program })).toBe('arm64 EAGAIN\nvalue\ntrue\n');
  });

  test('the witness takes a pair, and answers a server on x64', async () => {
    const directory = ['--directory', join(at.work, 'witness')];
    const { path, text } = witnessFile(join(at.work, 'for-witness.yaml'), { name: 'a', secret: 'secret' });
    writeFileSync(path, text);
    expect(run(QEMU, lockstep('witness', 'add', path, ...directory))).toContain('Added the pair a.');
    const witness = spawn(
      QEMU,
      lockstep('witness', 'serve', '--host', '127.0.0.1', '--port', '0', ...directory),
    );
    onTestFinished(() => void witness.kill('SIGKILL'));
    const [first] = (await once(createInterface(witness.stdout), 'line')) as [string];
    const port = Number(/listening on port (\d+)/.exec(first)?.[1]);
    const access = { host: '127.0.0.1', port, pair: 'a', key: witnessKey('secret') };
    expect(await requestWitnessInfo(access, { timeoutMs: 120_000, measures: true })).toMatchObject({
      kind: 'answered',
      storeMs: expect.any(Number) as number,
      pair: { name: 'a' },
    });
  });
});
