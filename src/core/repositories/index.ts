/**
 * File sync. Repositories are directories that both servers keep in sync. These functions determine what differs,
 * which changes are complete, and what to publish and install. They have no side effects; `runtime/repositories`
 * executes the decisions.
 */
export { differences, isOfList, isSame, type Difference, type Seen, type Sight } from './differences.ts';
export {
  countOf,
  foldersOf,
  isFolder,
  isRights,
  LINK,
  NO_CONTENT,
  NOTHING,
  OWN_FOLDER,
  rowLine,
  rowsFrom,
  sizeOf,
  whyNoPath,
  type FileList,
  type Row,
} from './file-list.ts';
export { generationFrom, generationText, noteOf, type Generation } from './generation.ts';
export { ignoring } from './ignored.ts';
export { movesFor, pathOf, type Former, type Move } from './installation.ts';
export { whyNoLink } from './links.ts';
export { nextList } from './publication.ts';
export { isSwappedIn, swapping } from './swap.ts';
export { Settling } from './settling.ts';
export { done, type Steps } from './steps.ts';
