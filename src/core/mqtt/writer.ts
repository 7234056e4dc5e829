/** Chooses the writer for the client's version. */
import { LEVEL } from './fields.ts';
import type { PacketWriter, PacketWriterDeps } from './packet-writer.ts';
import { Writer311 } from './writer-311.ts';
import { Writer5 } from './writer-5.ts';

/** Creates the writer of a connection, after its CONNECT. */
export const packetWriter = (deps: PacketWriterDeps): PacketWriter =>
  deps.level === LEVEL.v5 ? new Writer5(deps) : new Writer311(deps);
