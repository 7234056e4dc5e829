/**
 * Manages repositories: directories that both servers keep in sync. Either server accepts the commands. Source:
 * docs/features/repositories.md.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Option, type Command } from 'commander';
import { LIST_MS_MAX } from '../../../admin/index.ts';
import { bytesText, errorText, minuteText, SERVERS, type ServerName } from '../../../base/index.ts';
import { readFromBoth } from '../../../cli/access/active-server.ts';
import { serversOf } from '../../../cli/access/servers.ts';
import { jsonText } from '../../../cli/terminal/json-text.ts';
import { quoteClientId, stripUnprintable } from '../../../cli/terminal/quote-client-id.ts';
import { exitCode } from '../../../cli/exit-codes.ts';
import { cliErrors } from '../../../cli/errors.ts';
import {
  serverCommand,
  type ResponseOf,
  type BodyOf,
  type ServerClient,
  type TargetOptions,
} from '../../../cli/target-options.ts';

type RepositoriesResponse = ResponseOf<'GET /repositories'>;
type RepositoriesListing = Extract<RepositoriesResponse, { repositories: unknown }>;
type RepositoryRequest = BodyOf<'POST /repositories'>;
type RepositoryReport = ResponseOf<'POST /repositories'>;

type RepositoryRow = RepositoriesListing['repositories'][number];

const POLL_MS = 300;
/** Problems that keep a repository from being in sync often disappear within this time. */
const STALL_TIMEOUT_MS = 10_000;

export function addRepositoryCommand(program: Command): void {
  const group = program
    .command('repository')
    .description('manage directories that both servers keep in sync');

  serverCommand(group, 'list', 'list the repositories on both servers, with their differences')
    .option('--json', 'print JSON', false)
    .action(async (server: ServerName, options: TargetOptions & Readonly<{ json: boolean }>) => {
      const found = await listings(await clientsFor(server, options));
      if (options.json)
        return console.log(
          jsonText(
            Object.fromEntries(
              SERVERS.map((name) => [name, found.find((one) => one.server === name) ?? null]),
            ),
          ),
        );
      for (const line of listLines(found)) console.log(line);
    });

  serverCommand(group, 'sync', 'copy changes now, and wait until both servers are in sync')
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
      ).choices(SERVERS),
    )
    .action(
      async (
        server: ServerName,
        name: string,
        { whole, from, ...options }: TargetOptions & Readonly<{ whole: boolean; from?: ServerName }>,
      ) => {
        const request = {
          type: 'sync',
          name,
          isWhole: whole,
          ...(from === undefined ? {} : { from }),
        } as const;
        process.exitCode = await syncAndWait(await clientsFor(server, options), request);
      },
    );

  serverCommand(group, 'aside', 'list files that were replaced or removed, and where they are')
    .argument('<name>', 'name of the repository')
    .option('--take <path>', 'restore the newest file with this path on both servers')
    .option('--json', 'print JSON', false)
    .action(
      async (
        server: ServerName,
        name: string,
        options: TargetOptions & Readonly<{ json: boolean; take?: string }>,
      ) => {
        const clients = await clientsFor(server, options);
        const lists = await readFromBoth(server, options, (client) => asideOf(client, name));
        const files = SERVERS.flatMap((one) => lists[one] ?? []).sort((a, b) => b.at - a.at);
        if (options.take !== undefined) return restoreFile(clients, name, options.take, files);
        const silent = SERVERS.find((one) => lists[one] === null);
        if (silent !== undefined) {
          console.error(`The ${silent} is not responding, so the list lacks what is set aside there.`);
          process.exitCode = exitCode('silent');
        }
        if (options.json) return console.log(jsonText({ files }));
        if (files.length === 0 && silent === undefined) console.log('nothing is set aside');
        for (const { at, server: where, path, size, former } of files)
          console.log(
            `${minuteText(at)}  ${where.padEnd(9)}  ${quoteClientId(path)}  (${bytesText(size)}${former === 'foreign' ? ', created or changed there' : ''})`,
          );
      },
    );

  serverCommand(group, 'resume', 'retry immediately after a repository has stopped')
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
        if (!reportRefusal([report])) console.log(`the ${server} is trying ${name} again`);
      },
    );
}

type Clients = readonly [own: ServerClient, peer: ServerClient];

async function clientsFor(server: ServerName, options: TargetOptions): Promise<Clients> {
  const { own, peer } = await serversOf(server, options);
  return [own, peer];
}

const listingOf = async (client: ServerClient): Promise<RepositoriesListing> =>
  (await client.get('/repositories')) as RepositoriesListing;

/** Returns the lists of the servers that are responding. Rejects if neither is. */
async function listings(clients: Clients): Promise<RepositoriesListing[]> {
  const responses = await Promise.allSettled(clients.map((client) => listingOf(client)));
  const found = responses.flatMap((response) => (response.status === 'fulfilled' ? [response.value] : []));
  const [first] = responses;
  if (found.length === 0 && first?.status === 'rejected') throw first.reason;
  return found;
}

function listLines(found: readonly RepositoriesListing[]): string[] {
  const names = [...new Set(found.flatMap(({ repositories }) => repositories.map(({ name }) => name)))];
  if (names.length === 0)
    return ['the profile has no repositories; docs/features/repositories.md shows how to add one'];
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
        `  ${one.server.padEnd(10)}${one.path}: ${stripUnprintable(one.text)}`,
        ...detailLines(one),
      ]),
    ];
  });
}

const DETAILS_MAX = 20;
function detailLines({ different, leftOut }: RepositoryRow): string[] {
  const lines = [
    ...different.paths.map((path) => `differs: ${quoteClientId(path)}`),
    ...Object.entries(leftOut).map(
      ([path, why]) => `not copied: ${quoteClientId(path)}: ${stripUnprintable(why)}`,
    ),
  ];
  const more = different.count + Object.keys(leftOut).length - Math.min(lines.length, DETAILS_MAX);
  return [...lines.slice(0, DETAILS_MAX), ...(more > 0 ? [`and ${more} more`] : [])].map(
    (line) => `            ${line}`,
  );
}

/** Prints the progress and returns the exit code. */
async function syncAndWait(
  clients: Clients,
  request: Extract<RepositoryRequest, { type: 'sync' }>,
): Promise<number> {
  const { name } = request;
  const reports = await Promise.all(clients.map((client) => client.post('/repositories', request)));
  if (reportRefusal(reports)) return exitCode('refused');
  const since = reports.map((report) => (report.kind === 'done' ? report.at : 0));
  let lastText = '';
  for (let last = performance.now(); ; await sleep(POLL_MS)) {
    const views = (await Promise.all(clients.map((client) => listingOf(client)))).map(
      ({ server, repositories }) => ({
        server,
        view: repositories.find((one) => one.name === name),
      }),
    );
    const text = views
      .map(({ server, view }) => `${server}: ${stripUnprintable(view?.text ?? 'unknown')}`)
      .join('; ');
    const hasChanged = text !== lastText;
    if (hasChanged) [lastText, last] = [text, performance.now()];
    const isDone = views.every(
      ({ view }, at) => view !== undefined && isInSync(view) && view.checkedAt >= (since[at] ?? 0),
    );
    if (isDone && views[0]?.view?.generation === views[1]?.view?.generation) {
      console.log(text);
      return exitCode('done');
    }
    // This can take a while, so the operator sees the progress.
    if (process.stderr.isTTY && hasChanged) console.error(text);
    if (
      views.some(({ view }) => view?.state === 'stopped' || view?.state === 'waits') &&
      performance.now() - last > STALL_TIMEOUT_MS
    ) {
      console.error(`lockstep: ${text}`);
      return exitCode('refused');
    }
  }
}

/** With `partial`, some files may differ permanently. */
const isInSync = ({ state, sync }: RepositoryRow): boolean =>
  ['alike', 'shared', 'empty'].includes(state) || (state === 'changed' && sync !== 'full');

type SetAside = Extract<RepositoriesResponse, { files: unknown }>['files'][number] &
  Readonly<{ server: ServerName }>;

async function asideOf(client: ServerClient, name: string): Promise<SetAside[]> {
  const found = await client.get('/repositories', { aside: name }, { timeoutMs: LIST_MS_MAX });
  return 'files' in found ? found.files.map((file) => ({ ...file, server: found.server })) : [];
}

async function restoreFile(
  clients: Clients,
  name: string,
  path: string,
  files: readonly SetAside[],
): Promise<void> {
  const file = files.find((one) => one.path === path);
  if (file === undefined) {
    console.error(`lockstep: ${cliErrors.LS_CLI_ASIDE(quoteClientId(path))} [LS_CLI_ASIDE]`);
    process.exitCode = exitCode('refused');
    return;
  }
  const { batch, rights, server: from } = file;
  const request: RepositoryRequest = { type: 'take', name, path, batch, rights, from };
  // The standby refuses this.
  const reports = await Promise.all(
    clients.map((client) =>
      client.post('/repositories', request).catch((error: unknown) => noResponse(error)),
    ),
  );
  if (reports.some(({ kind }) => kind === 'done'))
    console.log(`restored ${quoteClientId(path)} in ${name} from the ${from}`);
  // The active server knows the reason; the standby only refuses.
  else reportRefusal(reports.toSorted((a, b) => Number(isElsewhere(a)) - Number(isElsewhere(b))));
}

const isElsewhere = (report: RepositoryReport): boolean =>
  report.kind !== 'done' && report.code === 'LS_ACCESS_ELSEWHERE';

const noResponse = (error: unknown): RepositoryReport => ({
  kind: 'refused',
  code: 'LS_ADMIN_SILENT',
  why: errorText(error),
});

/** Prints the reason if a server refused, and sets the exit code. */
function reportRefusal(reports: readonly RepositoryReport[]): boolean {
  for (const report of reports)
    if (report.kind !== 'done') {
      console.error(`lockstep: ${report.why} [${report.code}]`);
      process.exitCode = exitCode('refused');
      return true;
    }
  return false;
}
