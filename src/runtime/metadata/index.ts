/** Replicated metadata: short texts that both servers keep. */
export { isMetadataMessage, ReplicatedMetadata } from './replicated-metadata.ts';
