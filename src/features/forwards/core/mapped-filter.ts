/**
 * Maps a topic filter through a topic template. The result is the levels of a filter that matches every topic made by
 * `template` from the topics of `filter`. It may match more, where a template puts several levels into one.
 */
export function mappedFilter(template: string, filter: string): readonly string[] {
  const from = filter.split('/');
  const isOpen = from.at(-1) === '#';
  const levels = template.split('/').flatMap((part): readonly string[] => {
    if (!part.includes('{{')) return [part];
    const [, field, number] = /^\{\{(topic|level|rest)(?:\.(\d+))?\}\}$/.exec(part) ?? [];
    const at = Number(number ?? 1) - 1;
    if (field === undefined) return [/\{\{(topic|rest)/.test(part) ? '#' : '+'];
    if (field !== 'level') return isOpen && at >= from.length ? ['#'] : from.slice(at);
    return [isOpen && at >= from.length - 1 ? '+' : (from[at] ?? '')];
  });
  const end = levels.indexOf('#');
  return end === -1 ? levels : levels.slice(0, end + 1);
}
