/** Which libraries the program loads from node_modules. The build bundles all others. */

/** These load add-ons, or are loaded only when a profile needs them. */
export const UNBUNDLED: readonly string[] = [
  'bufferutil',
  'fs-ext',
  'fs-native-extensions',
  'ldapts',
  'lmdb',
  'msgpackr',
  'mysql2',
  'nodemailer',
  'pg',
];
