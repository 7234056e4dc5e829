/**
 * Defines the exit codes of `lockstep`. A test compares them with the table in docs/reference/exit-codes.md.
 */

export const exitCodes = {
  done: { code: 0, meaning: 'Done; `status`: the pair is protected.' },
  fault: {
    code: 1,
    meaning: 'A bug, or an error without a code of its own. The last line shows which.',
  },
  usage: { code: 2, meaning: 'The command line is wrong.' },
  profile: { code: 3, meaning: 'The profile is wrong. Nothing was started; the output lists every error.' },
  busy: {
    code: 4,
    meaning: 'A port or the store could not be opened. Usually this server is already running.',
  },
  refused: { code: 5, meaning: 'The command was refused or failed. The output shows the reason.' },
  silent: { code: 6, meaning: 'The server is not responding. For `status`: neither server is responding.' },
  stopped: {
    code: 7,
    meaning:
      'The server stopped itself to protect the messages, for example because its disk failed. The log shows the reason.',
  },
  interrupted: {
    code: 8,
    meaning: 'The server got a second Ctrl-C or stop signal while it was stopping, and exited immediately.',
  },
  alone: {
    code: 10,
    meaning:
      '`status`: one server is active and the other could not take over, or the pair is at risk. The verdict explains it.',
  },
  down: { code: 11, meaning: '`status`: neither server is active.' },
  thoughtful: {
    code: 12,
    meaning:
      '`doctor`: no repairs needed, but there is something to think about. `problems`: there are warnings.',
  },
  unfit: { code: 13, meaning: '`doctor`: something needs to be fixed. `problems`: a problem is critical.' },
  again: {
    code: 142,
    meaning:
      '`serve`: the server must be started again. Either you ran `lockstep restart`, or it froze and the other server took over.',
  },
} as const;

export type ExitReason = keyof typeof exitCodes;
export const exitCode = (reason: ExitReason): number => exitCodes[reason].code;
