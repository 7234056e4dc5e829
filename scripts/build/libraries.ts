/** Which of the `dependencies` in package.json the program loads from node_modules. The build bundles all others. */

/** These load add-ons, or are loaded only when a profile needs them. So are all optional dependencies. */
export const UNBUNDLED: readonly string[] = ['lmdb', 'msgpackr', 'mysql2', 'nodemailer', 'pg'];
