/** The command line, with one file for each command. `commands.ts` lists them. The shell runs `main.ts`. */
export { exitCode, exitCodes } from './exit-codes.ts';
export { createProgram } from './commands.ts';
