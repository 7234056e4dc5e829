/** Which libraries the program loads from node_modules. The build bundles all others. */

/** These load add-ons. */
export const UNBUNDLED: readonly string[] = [
  'bufferutil',
  'fs-ext',
  'fs-native-extensions',
  'lmdb',
  'msgpackr',
];
