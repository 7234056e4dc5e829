/** STOMP 1.0 to 1.2 without sockets, clock or broker. Source: docs/clients/stomp.md. */
export { StompDecoder } from './decoder.ts';
export { badFrame, otherProtocol } from './errors.ts';
export { encodeStompFrame, STOMP_VERSIONS, StompFrame, type StompVersion } from './frame.ts';
export { fromStomp, markIn, toStomp } from './messages.ts';
export { HEADER_RULES, unhonouredIn } from './headers.ts';
