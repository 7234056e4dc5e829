/**
 * Adds the name of an instance (a further pair on this machine) to hints: the commands and units that a text suggests.
 * Without it, a reader would run them for the first pair of the machine. Source: docs/setup/several-pairs.md.
 */

/** Adds the suffix if systemctl could mistake the end of the name for one, as in `line.mount`. */
export const systemdUnitOf = (name: string): string =>
  `lockstep@${name}${/\.[a-z]+$/.test(name) ? '.service' : ''}`;

/** The commands that take `--pair`. A test compares them with the program. */
export const PAIR_COMMANDS = [
  'access|apply|backup|certificates|clear|clients|directory|doctor|drill|exchange|force-active|forward|group|import|log|rates|move|problems',
  'operator|profiles|pub|quarantine|queue|registry|reload|replace|report|repository|restart|restore|retained|rule|salvage|store',
  'serve|server|service|status|stop|sub|switchover|tails|token|transaction|trigger|unretire|user|wait|watch|web|witness file|archive file',
].join('|');
/** Text in the quotes of a shell or of JSON is data, for example a payload. */
export const QUOTED = String.raw`(?<![\w\\])(?:'[^'\n]*(?:'\\''[^'\n]*)*'|"[^"\\\n]*(?:\\.[^"\\\n]*)*")`;
const UNIT = String.raw`\b(systemctl [a-z-]+(?: --now)?|journalctl -u) lockstep(?![\w@-]|\.\w)`;
const NAMES_ITS_PAIR = String.raw`(?: \S+){0,4} --(?:profile|pair)\b`;
const COMMAND = String.raw`(?<![\w/.-])(lockstep) (?=(?:${PAIR_COMMANDS})(?![\w-])(?!${NAMES_ITS_PAIR}))`;
const HINT = new RegExp(`${QUOTED}|${UNIT}|${COMMAND}`, 'g');

/** `name`: undefined for the first pair, whose texts stay as they are. */
export function addInstanceToHints(name: string | undefined, text: string): string {
  if (name === undefined) return text;
  return text.replaceAll(HINT, (found, tool?: string, command?: string) => {
    if (tool !== undefined) return `${tool} ${systemdUnitOf(name)}`;
    return command === undefined ? found : `${command} --pair ${name} `;
  });
}
