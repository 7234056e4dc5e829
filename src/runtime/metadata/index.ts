/** Replicated metadata: short texts that both servers keep. */
export { isMetadataMessage, replacementNote, ReplicatedMetadata } from './replicated-metadata.ts';
