/** Makes two tests of one: a short form, and a long form with a higher count, which `npm run test:long` runs. */
export const forms = (short: number, long: number): { count: number; tags: string[] }[] => [
  { count: short, tags: [] },
  { count: long, tags: ['long'] },
];
