/**
 * Manages repositories: directories that both servers keep in sync. Either server accepts the commands. Source:
 * docs/REPOSITORIES.md.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Option, type Command } from 'commander';
import { LIST_MS_MAX } from '../../admin/index.ts';
import { bytesText, errorText, minuteText } from '../../base/index.ts';
import { clientWord, seen } from '../terminal/client-word.ts';
import { exitCode } from '../exit-codes.ts';
import { cliFaults } from '../faults.ts';
import {
  clientsOf,
  onServer,
  profileOf,
  type AnswerTo,
  type BodyOf,
  type ServerClient,
  type ServerName,
  type TargetOptions,
} from '../target.ts';

type Answer = AnswerTo<'GET /repositories'>;
type RepositoriesListing = Extract<Answer, { repositories: unknown }>;
type RepositoryOrder = BodyOf<'POST /repositories'>;
type RepositoryReport = AnswerTo<'POST /repositories'>;

type Named = RepositoriesListing['repositories'][number];

const LOOK_MS = 300;
/** Problems that keep a repository from being in sync often disappear within this time. */
const PATIENCE_MS = 10_000;

export function addRepository(program: Command): void {
  const group = program
    .command('repository')
    .description('manage directories that both servers keep in sync');

  onServer(group, 'list', 'list the repositories on both servers, with their differences').action(
    async (server: ServerName, options: TargetOptions) => {
      const found = await listings(await clientsFor(server, options));
      for (const line of listLines(found)) console.log(line);
    },
  );

  onServer(group, 'sync', 'copy changes now, and wait until both servers are in sync')
    .argument('<name>', 'name of the repository')
    .option(
      '--whole',
      'compare every byte and copy all differences, regardless of `sync` in the profile',
      false,
    )
    .addOption(
      new Option(
        '--from <server>',
        'server whose files to use if both have some and nothing was copied yet',
      ).choices(['primary', 'secondary']),
    )
    .action(
      async (
        server: ServerName,
        name: string,
        { whole, from, ...options }: TargetOptions & Readonly<{ whole: boolean; from?: ServerName }>,
      ) => {
        const order = {
          type: 'sync',
          name,
          isWhole: whole,
          ...(from === undefined ? {} : { from }),
        } as const;
        process.exitCode = await synchronised(await clientsFor(server, options), order);
      },
    );

  onServer(group, 'aside', 'list files that were replaced or removed, and where they are')
    .argument('<name>', 'name of the repository')
    .option('--take <path>', 'restore the newest file with this path on both servers')
    .action(
      async (server: ServerName, name: string, options: TargetOptions & Readonly<{ take?: string }>) => {
        const clients = await clientsFor(server, options);
        const files = (await Promise.all(clients.map((client) => asideOf(client, name))))
          .flat()
          .sort((a, b) => b.at - a.at);
        if (options.take !== undefined) return taken(clients, name, options.take, files);
        if (files.length === 0) console.log('nothing is set aside');
        for (const { at, server: where, path, size, former } of files)
          console.log(
            `${minuteText(at)}  ${where.padEnd(9)}  ${clientWord(path)}  (${bytesText(size)}${former === 'foreign' ? ', created or changed there' : ''})`,
          );
      },
    );

  onServer(group, 'resume', 'retry immediately after a repository has stopped')
    .argument('<name>', 'name of the repository')
    .option('--new-folder', 'accept a new directory on a new disk, and fill it from the other server', false)
    .option('--as-it-is', 'accept the current files, although some are missing', false)
    .action(
      async (
        server: ServerName,
        name: string,
        options: TargetOptions & Readonly<{ newFolder: boolean; asItIs: boolean }>,
      ) => {
        const [own] = await clientsFor(server, options);
        const folder = options.newFolder ? 'newFolder' : options.asItIs ? 'asItIs' : 'known';
        const report = await own.post('/repositories', { type: 'resume', name, folder });
        if (!refusedBy([report])) console.log(`the ${server} is trying ${name} again`);
      },
    );
}

type Clients = readonly [own: ServerClient, peer: ServerClient];

async function clientsFor(server: ServerName, options: TargetOptions): Promise<Clients> {
  const { own, peer } = clientsOf(await profileOf(server, options, 'look'));
  return [own, peer];
}

const listingOf = async (client: ServerClient): Promise<RepositoriesListing> =>
  (await client.get('/repositories')) as RepositoriesListing;

/** Returns the lists of the servers that are responding. Rejects if neither is. */
async function listings(clients: Clients): Promise<RepositoriesListing[]> {
  const answers = await Promise.allSettled(clients.map((client) => listingOf(client)));
  const found = answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : []));
  const [first] = answers;
  if (found.length === 0 && first?.status === 'rejected') throw first.reason;
  return found;
}

function listLines(found: readonly RepositoriesListing[]): string[] {
  const names = [...new Set(found.flatMap(({ repositories }) => repositories.map(({ name }) => name)))];
  if (names.length === 0)
    return ['the profile has no repositories; docs/REPOSITORIES.md shows how to add one'];
  return names.flatMap((name) => {
    const both = found.flatMap(({ server, repositories }) =>
      repositories.filter((one) => one.name === name).map((one) => ({ server, ...one })),
    );
    const newest = Math.max(...both.map(({ generation }) => generation));
    const largest = both.find(({ generation }) => generation === newest);
    const size =
      largest === undefined
        ? ''
        : `, ${largest.files} ${largest.files === 1 ? 'file' : 'files'}, ${bytesText(largest.bytes)}`;
    return [
      `${name}  (${newest === 0 ? 'not on both servers yet' : `generation ${newest}${size}`})`,
      ...both.flatMap((one) => [
        `  ${one.server.padEnd(10)}${one.path}: ${seen(one.text)}`,
        ...detailLines(one),
      ]),
    ];
  });
}

const DETAILS_MAX = 20;
function detailLines({ different, leftOut }: Named): string[] {
  const lines = [
    ...different.paths.map((path) => `differs: ${clientWord(path)}`),
    ...Object.entries(leftOut).map(([path, why]) => `not copied: ${clientWord(path)}: ${seen(why)}`),
  ];
  const more = different.count + Object.keys(leftOut).length - Math.min(lines.length, DETAILS_MAX);
  return [...lines.slice(0, DETAILS_MAX), ...(more > 0 ? [`and ${more} more`] : [])].map(
    (line) => `            ${line}`,
  );
}

/** Prints the progress and returns the exit code. */
async function synchronised(
  clients: Clients,
  order: Extract<RepositoryOrder, { type: 'sync' }>,
): Promise<number> {
  const { name } = order;
  const reports = await Promise.all(clients.map((client) => client.post('/repositories', order)));
  if (refusedBy(reports)) return exitCode('refused');
  const since = reports.map((report) => (report.kind === 'done' ? report.at : 0));
  let said = '';
  for (let last = performance.now(); ; await sleep(LOOK_MS)) {
    const views = (await Promise.all(clients.map((client) => listingOf(client)))).map(
      ({ server, repositories }) => ({
        server,
        view: repositories.find((one) => one.name === name),
      }),
    );
    const text = views.map(({ server, view }) => `${server}: ${seen(view?.text ?? 'unknown')}`).join('; ');
    const isNews = text !== said;
    if (isNews) [said, last] = [text, performance.now()];
    const isDone = views.every(
      ({ view }, at) => view !== undefined && isAlike(view) && view.checkedAt >= (since[at] ?? 0),
    );
    if (isDone && views[0]?.view?.generation === views[1]?.view?.generation) {
      console.log(text);
      return exitCode('done');
    }
    // This can take a while, so the operator sees the progress.
    if (process.stderr.isTTY && isNews) console.error(text);
    if (
      views.some(({ view }) => view?.state === 'stopped' || view?.state === 'waits') &&
      performance.now() - last > PATIENCE_MS
    ) {
      console.error(`lockstep: ${text}`);
      return exitCode('refused');
    }
  }
}

/** With `partial`, some files may differ permanently. */
const isAlike = ({ state, sync }: Named): boolean =>
  ['alike', 'shared', 'empty'].includes(state) || (state === 'changed' && sync !== 'full');

type SetAside = Extract<Answer, { files: unknown }>['files'][number] & Readonly<{ server: ServerName }>;

/** Returns an empty list if the server is not responding. */
async function asideOf(client: ServerClient, name: string): Promise<SetAside[]> {
  const found = await client
    .get('/repositories', { aside: name }, { timeoutMs: LIST_MS_MAX })
    .catch(() => null);
  return found === null || !('files' in found)
    ? []
    : found.files.map((file) => ({ ...file, server: found.server }));
}

async function taken(
  clients: Clients,
  name: string,
  path: string,
  files: readonly SetAside[],
): Promise<void> {
  const file = files.find((one) => one.path === path);
  if (file === undefined) {
    console.error(`lockstep: ${cliFaults.LS_CLI_ASIDE(clientWord(path))} [LS_CLI_ASIDE]`);
    process.exitCode = exitCode('refused');
    return;
  }
  const { batch, rights, server: from } = file;
  const order: RepositoryOrder = { type: 'take', name, path, batch, rights, from };
  // The standby refuses this.
  const reports = await Promise.all(
    clients.map((client) => client.post('/repositories', order).catch((error: unknown) => silent(error))),
  );
  if (reports.some(({ kind }) => kind === 'done'))
    console.log(`restored ${clientWord(path)} in ${name} from the ${from}`);
  // The active server knows the reason; the standby only refuses.
  else refusedBy(reports.toSorted((a, b) => Number(isElsewhere(a)) - Number(isElsewhere(b))));
}

const isElsewhere = (report: RepositoryReport): boolean =>
  report.kind !== 'done' && report.code === 'LS_ACCESS_ELSEWHERE';

const silent = (error: unknown): RepositoryReport => ({
  kind: 'refused',
  code: 'LS_ADMIN_SILENT',
  why: errorText(error),
});

/** Prints the reason if a server refused, and sets the exit code. */
function refusedBy(reports: readonly RepositoryReport[]): boolean {
  for (const report of reports)
    if (report.kind !== 'done') {
      console.error(`lockstep: ${report.why} [${report.code}]`);
      process.exitCode = exitCode('refused');
      return true;
    }
  return false;
}
