/** Replicated metadata: short texts that both servers keep. */
export { isSharedNote, SharedNotes } from './shared-notes.ts';
