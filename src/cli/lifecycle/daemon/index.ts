/** Runs a server in the background, for `scripts/server.sh --daemon`: one supervisor, a pid file and an output file. */
export { startDaemon } from './start.ts';
export { stopServer, terminate } from './stop.ts';
