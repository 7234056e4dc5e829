/** Replicated metadata: short texts that both servers keep. */
export { isMetadataMessage, ReplicatedMetadata } from './shared-notes.ts';
