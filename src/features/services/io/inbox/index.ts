/** Inboxes: directories whose files a service takes one by one. */
export { DirectoryInbox } from './directory-inbox.ts';
