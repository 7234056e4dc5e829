/** A member: a server that runs services and has no broker. */
export { runMember } from './member.ts';
