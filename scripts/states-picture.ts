/** Draws the state diagram as SVG, which the web console and GitHub both show. */

type Point = readonly [x: number, y: number];

const [WIDTH, HEIGHT] = [860, 640];
const BOX = { width: 140, height: 40 };

/** `STOPPED` is the dot at which a server starts. */
const PLACES: Readonly<Record<string, Point>> = {
  STOPPED: [220, 50],
  WAITING: [430, 50],
  ACTIVE_SYNC: [90, 300],
  STANDALONE: [470, 330],
  PASSIVE_SYNC: [770, 190],
  ACTIVE: [230, 540],
  PASSIVE: [720, 540],
};

/** How far each arrow bends to its left, and where on it its words are, from 0 to 1. */
const ROUTES: Readonly<Record<string, readonly [bend: number, words: number]>> = {
  'STOPPED WAITING': [0, 0.33],
  'WAITING ACTIVE_SYNC': [-130, 0.55],
  'ACTIVE_SYNC WAITING': [20, 0.3],
  'WAITING ACTIVE': [-150, 0.44],
  'ACTIVE WAITING': [-10, 0.2],
  'WAITING STANDALONE': [80, 0.7],
  'STANDALONE WAITING': [45, 0.5],
  'WAITING PASSIVE_SYNC': [70, 0.55],
  'PASSIVE_SYNC WAITING': [20, 0.45],
  'ACTIVE_SYNC ACTIVE': [-30, 0.5],
  'ACTIVE_SYNC STANDALONE': [45, 0.32],
  'STANDALONE ACTIVE_SYNC': [60, 0.37],
  'ACTIVE STANDALONE': [-90, 0.7],
  'ACTIVE ACTIVE': [0, 0.5],
  'PASSIVE_SYNC PASSIVE': [20, 0.5],
  'PASSIVE WAITING': [-70, 0.4],
  'PASSIVE STANDALONE': [-10, 0.5],
  'PASSIVE ACTIVE_SYNC': [80, 0.3],
  'PASSIVE ACTIVE': [40, 0.5],
};

const ACTIVE_STATES = ['ACTIVE', 'ACTIVE_SYNC', 'STANDALONE'];

function placed<T>(table: Readonly<Record<string, T>>, name: string): T {
  const found = table[name];
  if (found === undefined) throw new Error(`${name} has no place; add it to scripts/states-picture.ts`);
  return found;
}

const text = (at: Point): string => at.map(Math.round).join(' ');

/** Returns the path, and the middle of its words. */
function arrowOf(from: string, to: string): readonly [string, Point] {
  const [[x1, y1], [x2, y2]] = [placed(PLACES, from), placed(PLACES, to)];
  const [bend, words] = placed(ROUTES, `${from} ${to}`);
  if (from === to) return [`M${x1 - 25} ${y1 + 20}c-20 55 70 55 50 3`, [x1, y1 + 78]];
  const length = Math.hypot(x2 - x1, y2 - y1);
  const [cx, cy] = [(x1 + x2) / 2 + (bend * (y2 - y1)) / length, (y1 + y2) / 2 - (bend * (x2 - x1)) / length];
  const at = (t: number): Point => [
    (1 - t) ** 2 * x1 + 2 * t * (1 - t) * cx + t ** 2 * x2,
    (1 - t) ** 2 * y1 + 2 * t * (1 - t) * cy + t ** 2 * y2,
  ];
  const isOutside = (t: number): boolean => {
    const [x, y] = at(t);
    return Math.abs(x - x2) > BOX.width / 2 + 2 || Math.abs(y - y2) > BOX.height / 2 + 2;
  };
  // The curve ends at the edge of the box, so that its head is visible.
  const end = Array.from({ length: 500 }, (_, n) => n / 500).findLast(isOutside) ?? 1;
  const control: Point = [x1 + (cx - x1) * end, y1 + (cy - y1) * end];
  return [`M${x1} ${y1}Q${text(control)} ${text(at(end))}`, at(words)];
}

function boxOf([state, [x, y]]: readonly [string, Point]): string {
  if (state === 'STOPPED') return `<circle cx="${x}" cy="${y}" r="7"/>`;
  const [fill, ink] = ACTIVE_STATES.includes(state) ? ['#16201c', '#fff'] : ['#f2f3f0', '#16201c'];
  const { width, height } = BOX;
  return `<rect x="${x - width / 2}" y="${y - height / 2}" width="${width}" height="${height}" rx="8" fill="${fill}" stroke="#16201c"/><text x="${x}" y="${y + 5}" fill="${ink}" font-size="15" font-weight="bold">${state}</text>`;
}

export function statesPicture(arrows: readonly Readonly<Record<'from' | 'to' | 'words', string>>[]): string {
  const drawn = arrows.map(({ from, to, words }) => [...arrowOf(from, to), words] as const);
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${HEIGHT}" viewBox="0 0 ${WIDTH} ${HEIGHT}" font-family="sans-serif" font-size="13" text-anchor="middle">`,
    '<marker id="head" viewBox="0 0 10 10" refX="10" refY="5" markerWidth="8" markerHeight="8" orient="auto"><path d="M0 1L10 5L0 9z" fill="#56615c"/></marker>',
    '<rect width="100%" height="100%" fill="#fff"/>',
    ...drawn.map(
      ([path]) =>
        `<path d="${path}" fill="none" stroke="#56615c" stroke-width="1.3" marker-end="url(#head)"/>`,
    ),
    ...drawn.map(
      ([, at, words]) =>
        `<text transform="translate(${text(at)})" y="4" stroke="#fff" stroke-width="7" stroke-linejoin="round" paint-order="stroke">${words}</text>`,
    ),
    ...Object.entries(PLACES).map(boxOf),
    '</svg>\n',
  ].join('\n');
}
