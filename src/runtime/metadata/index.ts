/** Replicated metadata: short texts that both servers keep. */
export {
  noteNameOf,
  noteWrittenAt,
  OPERATORS_NOTE,
  isMetadataMessage,
  replacementNote,
  ReplicatedMetadata,
} from './replicated-metadata.ts';
