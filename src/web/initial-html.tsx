/**
 * The initial HTML, rendered by the server. It contains the verdict and its meaning, so they can be read without
 * signing in and before any script runs.
 */
import { renderToString } from 'preact-render-to-string';
import type { InitialPageRenderer } from '../server/index.ts';
import { VerdictBanner } from './components/verdict.tsx';
import { activeIn } from './active.ts';

/** Two servers in a rack. */
const ICON =
  "data:image/svg+xml,<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 32 32'><rect width='32' height='14' rx='4' fill='%230d6b44'/><rect y='18' width='32' height='14' rx='4' fill='%230d6b44'/><circle cx='7' cy='7' r='2' fill='white'/><circle cx='7' cy='25' r='2' fill='white'/></svg>";

export const firstPage: InitialPageRenderer = (pair, { script, styles }, instance) => {
  const { name, verdict } = pair;
  const page = renderToString(
    <html lang="en">
      <head>
        <meta charset="utf-8" />
        <meta name="viewport" content="width=device-width, initial-scale=1" />
        <title>{`${verdict.word} · ${name}`}</title>
        <link rel="icon" href={ICON} />
        <style dangerouslySetInnerHTML={{ __html: styles }} />
        <script type="module" dangerouslySetInnerHTML={{ __html: script }} />
      </head>
      <body data-active={activeIn(pair)} data-instance={instance}>
        <header class="head">
          <div>
            <strong>{name}</strong>
          </div>
        </header>
        <main>
          <VerdictBanner verdict={verdict} active={activeIn(pair)} />
          <noscript>
            <p>
              The other parts of this page need JavaScript. `lockstep status` shows the same on the servers.
            </p>
          </noscript>
        </main>
      </body>
    </html>,
  );
  return `<!doctype html>${page}`;
};
