/** The address of this page's own server, as the browser reaches it. A reverse proxy may put it below a path. */

/** Without a final slash, so it is empty at the top. */
export const ownPath = location.pathname.replace(/\/+$/, '');
export const ownAddress = location.origin + ownPath;
