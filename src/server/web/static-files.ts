/** Serves the static files of the web console, as `npm run build` made them from src/web. */
import { createHash } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { acceptsGzip } from '../../admin/index.ts';
import { readdir, readFile } from '../../io/side-process/index.ts';
import { ownInstance } from '../../io/system/index.ts';
import { projectDirectory } from '../../profile/index.ts';
import type { PairOverview } from '../../reports/index.ts';

/** `inline`: the code that the page itself contains. `instance`: the name of a further pair. */
export type InitialPageRenderer = (
  overview: Pick<PairOverview, 'name' | 'verdict' | 'from' | 'primary' | 'secondary'>,
  inline: Readonly<{ script: string; styles: string }>,
  instance?: string,
) => string;

export type StaticFiles = Readonly<{
  initialHtml: (overview: Parameters<InitialPageRenderer>[0]) => string;
  /** The part of a content security policy that allows these styles and scripts, and no others. It ends with the scripts. */
  policy: string;
  /** Returns false if there is no such file. */
  serve: (path: string, request: IncomingMessage, response: ServerResponse) => boolean;
}>;

const APP = '/app.js';
/** Its name is the same in each release, because the other server's page may ask for it. */
const MANUAL = '/manual-view.js';

const hashOf = (text: string | Buffer, encoding: 'hex' | 'base64'): string =>
  createHash('sha256').update(text).digest(encoding);

/**
 * Loads the console after the first paint, so that it does not delay the verdict. The timer is for hidden tabs. A proxy
 * may serve the page below a path, with or without a final slash.
 */
const loaderOf = (address: string): string =>
  `const load=()=>import(location.origin+location.pathname.replace(/[/]+$/,'')+'${address}');setTimeout(load,200);new PerformanceObserver(load).observe({type:'paint',buffered:true})`;

type Script = Readonly<{ plain: Buffer; compressed: Buffer }>;

/** The scripts for browsers, by their paths. The build compresses only these. */
async function scriptsIn(directory: string): Promise<ReadonlyMap<string, Script>> {
  const scripts = new Map<string, Script>();
  for (const name of await readdir(directory)) {
    if (!name.endsWith('.js.gz')) continue;
    const path = `/${name.slice(0, -'.gz'.length)}`;
    const plain = await readFile(join(directory, path));
    scripts.set(path, { plain, compressed: await readFile(join(directory, name)) });
  }
  return scripts;
}

export async function loadStaticFiles(directory = join(projectDirectory, 'dist/web')): Promise<StaticFiles> {
  const plain = await readFile(join(directory, APP));
  const scripts = await scriptsIn(directory);
  const appAddress = `${APP}?${hashOf(plain, 'hex').slice(0, 12)}`;
  const script = loaderOf(appAddress);
  // A browser shows nothing until it has the styles, so they are part of the page.
  const styles = (await readFile(join(directory, 'app.css'))).toString();
  // Bundled from src/web/initial-html.tsx.
  const { firstPage } = (await import(pathToFileURL(join(directory, 'initial-html.js')).href)) as {
    firstPage: InitialPageRenderer;
  };
  return {
    initialHtml: (overview) => firstPage(overview, { script, styles }, ownInstance()),
    policy: `style-src 'sha256-${hashOf(styles, 'base64')}'; script-src 'self' 'sha256-${hashOf(script, 'base64')}'`,
    serve: (path, request, response) => {
      const file = scripts.get(path);
      if (file === undefined) return false;
      const isCompressed = acceptsGzip(request);
      // During an upgrade, a proxy may have fetched the page from the server with the other release.
      const isOwnVersion = path === APP ? request.url?.endsWith(appAddress) === true : path !== MANUAL;
      response.writeHead(200, {
        'content-type': 'text/javascript; charset=utf-8',
        // Each version has an address of its own, so a browser never needs to ask again.
        'cache-control': isOwnVersion ? 'public, max-age=31536000, immutable' : 'no-store',
        vary: 'accept-encoding',
        ...(path === MANUAL ? { 'access-control-allow-origin': '*' } : {}),
        'x-content-type-options': 'nosniff',
        ...(isCompressed ? { 'content-encoding': 'gzip' } : {}),
      });
      response.end(isCompressed ? file.compressed : file.plain);
      return true;
    },
  };
}
