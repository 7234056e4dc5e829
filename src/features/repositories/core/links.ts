/**
 * Determines which links are copied: those that stay within the directory, even through other links. The
 * other server may have something else outside it.
 */

/** The same limit as in Linux. */
const LINK_DEPTH_MAX = 40;

/**
 * `targetOf`: returns the target of the link at a path; undefined if it is not a link. Returns why the link
 * can't be copied; null if it can.
 */
export function whyInvalidLink(
  path: string,
  target: string,
  targetOf: (path: string) => string | undefined = () => undefined,
): string | null {
  const outside = `it points outside the directory, to ${target}`;
  if (target.startsWith('/') || target === '') return outside;
  const at = path.split('/').slice(0, -1);
  const remaining = target.split('/').reverse();
  for (let depth = 0; remaining.length > 0;) {
    const part = remaining.pop() ?? '';
    if (part === '' || part === '.') continue;
    if (part === '..') {
      if (at.pop() === undefined) return outside;
      continue;
    }
    at.push(part);
    const next = targetOf(at.join('/'));
    if (next === undefined) continue;
    depth += 1;
    if (next.startsWith('/') || depth > LINK_DEPTH_MAX) return outside;
    at.pop();
    remaining.push(...next.split('/').reverse());
  }
  return null;
}
